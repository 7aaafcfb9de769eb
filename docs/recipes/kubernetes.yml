# Waits in Kubernetes until all brokers run KRaft. The Job fails at once if a person must change something, and tries again if
# only time is missing. The image comes from `sh packaging/build.sh`:
#
#   skopeo copy oci-archive:dist/kraft-check-0.8.0-x86_64.oci.tar docker://registry.example/kraft-check:0.8.0
#   kubectl create secret generic kraft-check --from-file=client.properties
apiVersion: batch/v1
kind: Job
metadata:
  name: brokers-migrated
spec:
  backoffLimit: 20
  podFailurePolicy:
    rules:
      - action: Ignore # the node was drained
        onPodConditions:
          - {type: DisruptionTarget, status: "True"}
      - action: FailJob # exit codes that retrying can't change
        onExitCodes:
          containerName: kraft-check
          operator: NotIn
          values: [0, 1, 3, 124]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: kraft-check
          image: registry.example/kraft-check:0.8.0
          args:
            [stage, brokers-migrated, --wait, --health, --timeout, 30m, -b, "kafka-0.kafka:9092", --command-config, /etc/kafka/client.properties]
          volumeMounts:
            - {name: properties, mountPath: /etc/kafka, readOnly: true}
      volumes:
        - name: properties
          secret: {secretName: kraft-check}
