use async_trait::async_trait;
use serde_json::{Value, json};

use crate::kafka::connection::Limits;
use crate::kafka::stream::Stream;
use crate::kafka::{Endpoint, Error, ErrorKind};
use crate::probe::metrics::prometheus::{Lines, read};
use crate::probe::metrics::{self, Requests, jolokia};
use crate::probe::network::{HttpRequest, HttpResponse, Network};
use crate::probe::snapshot::{Gauge, NodeKind, RequestMetrics, Timestamp};

/// Real metrics of Kafka 3.9.2 and a Java client 0.10.2, with agents 0.20.0 and 1.0.1.
const WITHOUT_RULES: &str = r#"process_start_time_seconds 1.797929939813E9
kafka_network_RequestMetrics_Count{name="RequestsPerSec",request="FetchConsumer",version="3",} 4.0
kafka_network_RequestMetrics_MeanRate{name="RequestsPerSec",request="FetchConsumer",version="3",} 0.37
kafka_network_RequestMetrics_Count{name="TotalTimeMs",request="FetchConsumer",} 4.0
kafka_network_RequestMetrics_Count{name="ErrorsPerSec",request="FetchConsumer",error="NONE",} 4.0
kafka_network_RequestMetrics_Count{name="DeprecatedRequestsPerSec",request="FetchConsumer",version="3",clientSoftwareName="unknown",clientSoftwareVersion="unknown",} 4.0
kafka_server_socket_server_metrics_connections{clientSoftwareName="unknown",clientSoftwareVersion="unknown",listener="PLAINTEXT",networkProcessor="0",} 5.0
kafka_server_socket_server_metrics_connections{clientSoftwareName="unknown",clientSoftwareVersion="unknown",listener="PLAINTEXT",networkProcessor="1",} 2.0
"#;
const CP_ANSIBLE: &str = r#"process_start_time_seconds 1.797929939813E9
kafka_network_requestmetrics_requestspersec{request="FetchConsumer",version="3",} 4.0
kafka_network_requestmetrics_deprecatedrequestspersec_request_fetchconsumer_version_3{clientsoftwarename="unknown",clientsoftwareversion="unknown",} 4.0
"#;
const STRIMZI: &str = r#"process_start_time_seconds 1.797929939813E9
kafka_network_requestmetrics_requests_total{request="FetchConsumer",version="3"} 4.0
kafka_network_requestmetrics_deprecatedrequests_total{clientSoftwareVersion="unknown",request_FetchConsumer_version_3_clientSoftwareName="unknown"} 4.0
"#;

/// The rule of Bitnami's chart has a single label for all keys after the name.
const BITNAMI: &str = r#"process_start_time_seconds 1.797929939813E9
kafka_network_requestmetrics_requestspersec_count{request="FetchConsumer, version=3"} 4.0
kafka_network_requestmetrics_totaltimems_count{request="FetchConsumer"} 4.0
kafka_network_requestmetrics_errorspersec_count{request="FetchConsumer, error=NONE"} 4.0
kafka_network_requestmetrics_deprecatedrequestspersec_count{request="FetchConsumer, version=3, clientSoftwareName=unknown, clientSoftwareVersion=unknown"} 4.0
"#;

fn metrics(body: &str) -> RequestMetrics {
    let mut lines = Lines::new(&[], true);
    lines.add(body.as_bytes()).expect("relevant lines");
    let parsed = read(&lines.text(), &[], true, Timestamp(0)).expect("metrics");
    assert_eq!(parsed.samples, []);
    *parsed.requests.expect("request metrics")
}

#[test]
fn request_metrics_are_found_with_the_rules_of_every_exporter() {
    let without_blanks = BITNAMI.replace(", ", ",");
    for body in [WITHOUT_RULES, CP_ANSIBLE, STRIMZI, BITNAMI, &without_blanks] {
        let metrics = metrics(body);
        assert_eq!(metrics.started, Some(Timestamp(1_797_929_939_813)));
        let [requests] = metrics.requests.as_slice() else {
            panic!("{metrics:?}")
        };
        assert_eq!(
            (requests.request.as_str(), requests.version, requests.count),
            ("FetchConsumer", 3, 4)
        );
        let [(software, deprecated)] = metrics.deprecated.as_slice() else {
            panic!("{metrics:?}")
        };
        assert_eq!(
            (software.name.as_str(), deprecated.version, deprecated.count),
            ("unknown", 3, 4)
        );
    }
    assert_eq!(metrics(WITHOUT_RULES).connections[0].1, 7);
}

#[test]
fn other_probes_drop_request_metrics() {
    let mut lines = Lines::new(&[], false);
    lines.add(WITHOUT_RULES.as_bytes()).expect("relevant lines");
    assert_eq!(lines.text(), "");
}

#[test]
fn impossible_numbers_are_ignored() {
    let requests = "kafka_network_requestmetrics_requests_total{request=\"Produce\",version=";
    for value in ["-1.0", "NaN", "+Inf", "1e300"] {
        let metrics = metrics(&format!(
            "process_start_time_seconds {value}\n{requests}\"2\"}} {value}\n"
        ));
        assert_eq!(metrics, RequestMetrics::default(), "{value}");
    }
    assert_eq!(
        metrics(&format!("{requests}\"99999\"}} 1.0\n")),
        RequestMetrics::default()
    );
    assert_eq!(
        metrics("process_start_time_seconds 1.8446744073709550e19\n").started,
        None
    );
}

/// Returns this JSON to every request.
struct Agent(Value);

#[async_trait]
impl Network for Agent {
    async fn connect(&self, _: NodeKind, _: &Endpoint, _: Limits) -> Result<Box<dyn Stream>, Error> {
        Err(Error::new(ErrorKind::Refused, "connection refused"))
    }

    async fn scrape(&self, _: &HttpRequest) -> Result<HttpResponse, Error> {
        Ok(HttpResponse::ok(self.0.to_string()))
    }
}

#[tokio::test]
async fn jolokia_returns_the_same_request_metrics() {
    let bean = "kafka.network:name=RequestsPerSec,request=FetchConsumer,type=RequestMetrics,version=3";
    let software = "clientSoftwareName=unknown,clientSoftwareVersion=unknown";
    let deprecated = format!("kafka.network:{software},name=DeprecatedRequestsPerSec,request=FetchConsumer,version=3");
    let connections = |processor: u8| format!("kafka.server:{software},networkProcessor={processor}");
    let mut replies = json!([
        { "status": 200, "value": 1_797_929_939_813_u64 },
        { "status": 200, "value": { bean: { "Count": 4 } } },
        { "status": 200, "value": { deprecated: { "Count": 4 } } },
        { "status": 200, "value": { connections(0): { "connections": 5.0 }, connections(1): { "connections": 2.0 } } },
    ]);
    let read = async |replies: &Value| jolokia::request_metrics(&Agent(replies.clone()), "http://node.example/").await;
    assert_eq!(read(&replies).await, Ok(metrics(WITHOUT_RULES)));
    // No client has sent a deprecated request.
    replies[2] = json!({ "status": 404, "error_type": "javax.management.InstanceNotFoundException" });
    assert_eq!(read(&replies).await.expect("metrics").deprecated, []);
    replies[1] = json!({ "status": 403, "error_type": "java.lang.Exception" });
    assert_eq!(read(&replies).await.expect_err("a policy").kind, ErrorKind::Denied);
}

#[tokio::test]
async fn denied_request_metrics_hide_no_gauges_unless_required() {
    let state = json!({ "type": "read", "mbean": Gauge::ZkMigrationState.object_name() });
    let agent = Agent(json!([{ "status": 200, "request": state, "value": 1 }, { "status": 403 }]));
    let read = async |requests| metrics::read(&agent, "http://node.example/jolokia", &[], requests).await;
    let parsed = read(Requests::IfPossible).await.expect("gauges");
    assert_eq!((parsed.samples.len(), parsed.requests), (1, None));
    assert_eq!(
        read(Requests::Required).await.expect_err("a policy").kind,
        ErrorKind::Denied
    );
}
