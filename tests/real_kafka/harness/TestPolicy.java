import java.util.Map;

import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;
import org.apache.kafka.server.quota.ClientQuotaCallback;
import org.apache.kafka.server.quota.ClientQuotaEntity;
import org.apache.kafka.server.quota.ClientQuotaType;

/** Forbids topics whose name starts with "forbidden", and the value 666. Limits no client. */
public class TestPolicy implements CreateTopicPolicy, AlterConfigPolicy, ClientQuotaCallback {
    @Override
    public void validate(CreateTopicPolicy.RequestMetadata request) {
        if (request.topic().startsWith("forbidden")) {
            throw new PolicyViolationException("this name is forbidden");
        }
    }

    @Override
    public void validate(AlterConfigPolicy.RequestMetadata request) {
        if (request.configs().containsValue("666")) {
            throw new PolicyViolationException("this value is forbidden");
        }
    }

    @Override
    public Map<String, String> quotaMetricTags(ClientQuotaType type, KafkaPrincipal principal, String clientId) {
        return Map.of();
    }

    @Override
    public Double quotaLimit(ClientQuotaType type, Map<String, String> tags) {
        return null;
    }

    @Override
    public void updateQuota(ClientQuotaType type, ClientQuotaEntity entity, double value) {}

    @Override
    public void removeQuota(ClientQuotaType type, ClientQuotaEntity entity) {}

    @Override
    public boolean quotaResetRequired(ClientQuotaType type) {
        return false;
    }

    @Override
    public boolean updateClusterMetadata(Cluster cluster) {
        return false;
    }

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void close() {}
}
