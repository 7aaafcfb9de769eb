use crate::report::settings::{Origin, Setting, Settings, Value};

fn setting(key: &str, value: Value, origin: Origin) -> Setting {
    Setting {
        key: key.to_owned(),
        value: Some(value),
        origin,
    }
}

fn list(texts: &[&str]) -> Value {
    Value::List(texts.iter().map(ToString::to_string).collect())
}

fn text(text: &str) -> Value {
    Value::Text(text.to_owned())
}

#[test]
fn connection_args_have_typed_flags_in_a_stable_order() {
    let settings = Settings {
        selection: vec![setting("cluster", text("production"), Origin::Flag)],
        all: vec![
            setting("expect-brokers", text("1-3"), Origin::Flag),
            setting("command-config", text("client.properties"), Origin::Flag),
            setting("bootstrap-server", list(&["b1:9092", "b2:9092"]), Origin::Flag),
            setting(
                "bootstrap-controller",
                list(&["c1:9093"]),
                Origin::Environment("X".to_owned()),
            ),
            setting("expect-cluster-id", text("id"), Origin::File("kraft-check.toml".into())),
            setting("timeout", text("10s"), Origin::Flag),
            setting("output", list(&["json"]), Origin::Flag),
        ],
        ..Settings::default()
    };
    let expected = "-b b1:9092 -b b2:9092 --cluster production --command-config client.properties \
        --expect-brokers 1-3";
    assert_eq!(settings.connection_args().join(" "), expected);
}

#[test]
fn connection_args_have_no_secrets() {
    let properties = list(&["sasl.mechanism=PLAIN", "sasl.password=hunter2"]);
    let metrics = list(&["http://probe:hunter2@h/m"]);
    let all = vec![
        setting("property", properties, Origin::Flag),
        setting("metrics", metrics, Origin::Flag),
    ];
    assert_eq!(
        Settings {
            all,
            ..Settings::default()
        }
        .connection_args(),
        Vec::<String>::new()
    );
}

#[test]
fn masked_hook_is_never_cut_inside_a_word() {
    for (hook, shown) in [
        ("page", "page"),
        ("page --key hunter2", "page ***"),
        ("'page' 'key hunter2'", "'page' ***"),
        ("'page --key hunter2'", "***"),
        (r"/opt/on\ call/page hunter2", "***"),
        ("#hunter2\npage", "***"),
        ("''\u{a0}page", "***"),
    ] {
        let setting = setting("on-slow", text(hook), Origin::Flag);
        assert_eq!(setting.redacted(), Some(text(shown)), "{hook}");
    }
}
