//! Names and addresses work as they do in Java.

use std::net::{IpAddr, Ipv4Addr};

use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::{RData, Record, RecordType};
use kraft_check::kafka::dns::ResolvConf;
use kraft_check::probe::ConnectString;

use crate::wire::kdc_search::server;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

/// Knows one host, and fails on every query for IPv6.
fn respond(query: &[u8]) -> Vec<u8> {
    let mut message = Message::from_vec(query).expect("a query").into_response();
    let query = message.queries[0].clone();
    if query.query_type() != RecordType::A {
        message.metadata.response_code = ResponseCode::ServFail;
    } else if query.name().to_ascii() == "kafka1.dc1.corp.test." {
        message.add_answer(Record::from_rdata(query.name().clone(), 0, RData::A(ADDRESS.into())));
    } else {
        message.metadata.response_code = ResponseCode::NXDomain;
    }
    message.to_vec().expect("a response")
}

#[tokio::test]
async fn names_that_musl_does_not_resolve_are_found() {
    let file = ResolvConf::parse("domain old.test\nsearch other.test corp.test # dc1.corp.test\n");
    let conf = ResolvConf {
        servers: vec![server(respond, drop)],
        ..file
    };
    for name in ["kafka1.dc1", "kafka1.dc1.corp.test", "kafka1.dc1.corp.test."] {
        assert_eq!(conf.addresses(name).await, [ADDRESS], "{name}");
    }
    for name in ["kafka1", "kafka1.dc1."] {
        assert_eq!(conf.addresses(name).await, Vec::<IpAddr>::new(), "{name}");
    }
}

#[test]
fn empty_entries_of_zookeeper_connect_are_skipped() {
    for text in ["zk1:2181,zk2:2181,/kafka", ",zk1:2181, ,zk2/kafka"] {
        assert_eq!(
            ConnectString::parse(text).expect("two servers").to_string(),
            "zk1:2181,zk2:2181/kafka"
        );
    }
    assert_eq!(ConnectString::parse(",/kafka"), None);
}
