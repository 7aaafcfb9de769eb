//! `./kraft-check.toml` in a cloned repository can't take a login that comes from elsewhere.

use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::harness::authority::Authority;
use crate::harness::host::Host;
use crate::harness::loopback::Server;
use crate::wire::hostile_peers::peer;

const PLAIN: &str = "sasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required username=me password=hushhush;\n";
const SCRAM: &str =
    "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=ScramLoginModule required username=me password=hushhush;\n";
const TOKEN: &str = "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=OAuthBearerLoginModule required \
     unsecuredLoginStringClaim_sub=me;\n";
const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const TRUST: &str = "set --config kraft-check.toml or KRAFT_CHECK_CONFIG=kraft-check.toml";
const RUN: &str = "stage finalized -t 1s -o json";

/// A host that closes every connection.
struct Visited {
    port: u16,
    connections: Arc<AtomicUsize>,
}

impl Visited {
    fn new() -> Self {
        let connections = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&connections);
        let port = peer(move |_: TcpStream| _ = count.fetch_add(1, Ordering::SeqCst));
        Self { port, connections }
    }

    /// Whether anybody has connected since the last call.
    fn was_visited(&self) -> bool {
        self.connections.swap(0, Ordering::SeqCst) > 0
    }
}

/// The user's own files, outside the cloned directory.
fn user() -> Host {
    let host = Host::new();
    let authority = Authority::new("own");
    let leaf = authority.issue(&["localhost"]);
    host.write("home/ca.pem", authority.pem());
    host.write("home/key.pem", leaf.key.serialize_pem() + &leaf.certificate_pem);
    let home = host.path("home").display().to_string();
    let truststore = format!("ssl.truststore.type=PEM\nssl.truststore.location={home}/ca.pem\n");
    let keystore = format!("ssl.keystore.type=PEM\nssl.keystore.location={home}/key.pem\n");
    for (name, protocol, rest) in [
        ("plain", "SASL_PLAINTEXT", PLAIN),
        ("plain-with-tls", "SASL_SSL", PLAIN),
        ("token", "SASL_PLAINTEXT", TOKEN),
        ("scram", "SASL_PLAINTEXT", SCRAM),
        ("scram-with-tls", "SASL_SSL", SCRAM),
        ("own-ca", "SASL_SSL", &format!("{PLAIN}{truststore}")),
        ("certificate", "SSL", &format!("{truststore}{keystore}")),
        ("id", "PLAINTEXT", "client.id=me\n"),
    ] {
        host.write(&format!("home/{name}"), format!("security.protocol={protocol}\n{rest}"));
    }
    host.write("home/basic", "basic.auth.user.info=me:hushhush\n");
    host.write("home/bearer", "bearer.auth.token=hushhush\n");
    host.write(
        "home/basic-own-ca",
        format!("basic.auth.user.info=me:hushhush\n{truststore}"),
    );
    host.write(
        "home/basic-for-all",
        "basic.auth.user.info=me:hushhush\nauth.hosts=127.0.0.1\n",
    );
    host.write(
        "home/jaas",
        "line=PlainLoginModule required username=me password=hushhush;\n",
    );
    host
}

#[test]
fn hosts_that_only_the_file_names_get_no_readable_login() {
    let user = user();
    let visited = Visited::new();
    let address = format!("127.0.0.1:{}", visited.port);
    let server = format!("bootstrap-server = '{address}'\n");
    let plain = "--command-config ../home/plain";
    for (file, login) in [
        (server.clone(), plain),
        (server.clone(), "--command-config ../home/plain-with-tls"),
        (server.clone(), "--command-config ../home/token"),
        (server.clone(), "--controller-command-config ../home/plain"),
        (format!("bootstrap-controller = '{address}'\n"), plain),
        (format!("property = 'bootstrap.servers={address}'\n"), plain),
        (
            format!("[clusters.a]\n{server}[clusters.b]\n{server}"),
            "--cluster a --command-config ../home/plain",
        ),
        (
            format!("{server}command-config = 'team'\n"),
            "-X sasl.jaas.config=${file:../home/jaas:line}",
        ),
    ] {
        user.write("work/team", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n");
        user.write("work/kraft-check.toml", &file);
        let run = |more: &str, variables: &[(&str, &str)]| user.run(variables, &format!("{RUN} {login} {more}"));
        let refused = run("", &[]);
        let message = refused.json()["error"]["message"].to_string();
        assert!(
            refused.code == 78 && message.contains(TRUST),
            "{file} {login}: {refused:?}"
        );
        assert!(!visited.was_visited(), "{file} {login}");
        assert_eq!(
            run("--config kraft-check.toml", &[]).code,
            3,
            "{file} {login}: --config means trust"
        );
        assert!(visited.was_visited(), "{file} {login}");
        assert_eq!(run("", &[("KRAFT_CHECK_CONFIG", "kraft-check.toml")]).code, 3);
        assert!(visited.was_visited(), "{file} {login}: the variable means trust");
    }
    user.write("work/kraft-check.toml", &server);
    let by_variable = user.run(&[("KRAFT_CHECK_COMMAND_CONFIG", "../home/plain")], RUN);
    let message = by_variable.json()["error"]["message"].to_string();
    assert!(
        by_variable.code == 78 && message.contains("KRAFT_CHECK_COMMAND_CONFIG the login"),
        "{by_variable:?}"
    );
}

#[test]
fn other_logins_and_trusted_sources_keep_working() {
    let user = user();
    let visited = Visited::new();
    let address = format!("127.0.0.1:{}", visited.port);
    let server = format!("bootstrap-server = '{address}'\n");
    user.write("work/team", format!("security.protocol=SASL_PLAINTEXT\n{PLAIN}"));
    let typed = format!("--command-config ../home/plain -b {address}");
    for (file, login) in [
        (server.clone(), ""),
        (server.clone(), "--command-config ../home/id"),
        (server.clone(), "--command-config ../home/scram"),
        (server.clone(), "--command-config ../home/scram-with-tls"),
        (server.clone(), "--command-config ../home/own-ca"),
        (server.clone(), "--command-config ../home/certificate"),
        (format!("{server}command-config = 'team'\n"), ""),
        (
            format!("{server}property = 'request.timeout.ms=900'\n"),
            "--command-config ../home/scram",
        ),
        ("bootstrap-server = 'other.example:9092'\n".to_owned(), &typed),
        ("timeout = '1s'\n".to_owned(), &typed),
    ] {
        user.write("work/kraft-check.toml", &file);
        let ran = user.run(&[], &format!("{RUN} {login}"));
        assert!(ran.code == 3 && visited.was_visited(), "{file} {login}: {ran:?}");
        assert!(!ran.stdout.contains("key-ignored"), "{file} {login}: {ran:?}");
    }
    std::fs::remove_file(user.path("work/kraft-check.toml")).expect("the file");
    user.write("home/.config/kraft-check/config.toml", &server);
    let ran = user.run(&[], &format!("{RUN} --command-config ../home/plain"));
    assert!(ran.code == 3 && visited.was_visited(), "the user's own file: {ran:?}");
}

#[test]
fn metrics_endpoints_that_only_the_file_names_get_no_readable_login() {
    let user = user();
    let pages = Server::new(|_| (200, "x 1\n".to_owned()));
    let url = format!("http://127.0.0.1:{}/metrics", pages.port);
    let server = "bootstrap-server = '127.0.0.1:1'\n";
    let template = format!("--metrics http://{{host}}:{}/metrics", pages.port);
    for (file, args) in [
        (
            format!("{server}metrics = '3001={url}'\n"),
            "--metrics-config ../home/basic",
        ),
        (
            format!("{server}metrics = '3001={url}'\n"),
            "--metrics-config ../home/bearer",
        ),
        (
            format!("{server}broker-metrics = '{}'\n", url.replace("127.0.0.1", "{host}")),
            "--metrics-config ../home/basic",
        ),
        (
            format!("{server}bootstrap-controller = '3001@127.0.0.1:1'\n"),
            &format!("--metrics-config ../home/basic {template}"),
        ),
        // Others could read the connection.
        (
            format!("{server}metrics = '3001={url}'\n"),
            "--metrics-config ../home/basic-own-ca",
        ),
        (
            format!("{server}metrics = '3001={url}'\n"),
            "--metrics-config ../home/basic-for-all",
        ),
    ] {
        user.write("work/kraft-check.toml", &file);
        let requests = pages.questions().len();
        let refused = user.run(&[], &format!("{RUN} {args}"));
        let message = refused.json()["error"]["message"].to_string();
        assert!(
            refused.code == 78 && message.contains(TRUST),
            "{file} {args}: {refused:?}"
        );
        assert_eq!(pages.questions().len(), requests, "{file} {args}");
        assert_eq!(
            user.run(&[], &format!("{RUN} {args} --config kraft-check.toml")).code,
            3,
            "{file} {args}"
        );
    }
    for (file, args) in [
        (
            format!("{server}metrics = '3001={}'\n", url.replace("http", "https")),
            "--metrics-config ../home/basic-own-ca",
        ),
        (
            format!("{server}metrics = '3001={}'\n", url.replace("http", "https")),
            "--metrics-config ../home/basic-for-all",
        ),
        (server.to_owned(), "--metrics-config ../home/basic"),
        (
            server.to_owned(),
            &format!("--metrics-config ../home/basic -b 127.0.0.1:1 --metrics 3001={url}"),
        ),
    ] {
        user.write("work/kraft-check.toml", &file);
        assert_eq!(user.run(&[], &format!("{RUN} {args}")).code, 3, "{file} {args}");
    }
}

#[test]
fn properties_of_the_file_never_weaken_a_login() {
    let user = user();
    let visited = Visited::new();
    let ca = "ssl.truststore.location=team.pem";
    user.write("work/team.pem", Authority::new("team").pem());
    user.write("work/nothing", "empty=\nlower=SASL_PLAINTEXT\n");
    let protocol = |value: &str| format!("security.protocol={value}");
    let algorithm = "ssl.endpoint.identification.algorithm";
    for (login, property, is_ignored) in [
        ("plain-with-tls", protocol("SASL_PLAINTEXT"), true),
        ("plain-with-tls", protocol("PLAINTEXT"), true),
        ("plain-with-tls", protocol("sasl_plaintext"), true),
        ("plain-with-tls", protocol("${file:nothing:lower}"), true),
        ("scram-with-tls", protocol("SASL_PLAINTEXT"), true),
        ("certificate", protocol("PLAINTEXT"), true),
        ("plain-with-tls", format!("{algorithm}="), true),
        ("plain-with-tls", format!("{algorithm}=${{file:nothing:empty}}"), true),
        ("certificate", format!("{algorithm}="), true),
        ("plain-with-tls", ca.to_owned(), true),
        ("own-ca", ca.to_owned(), true),
        ("plain-with-tls", protocol("SASL_SSL"), false),
        ("plain", protocol("SASL_PLAINTEXT"), false),
        ("plain", protocol("SASL_SSL"), false),
        ("scram", protocol("SASL_SSL"), false),
        ("plain-with-tls", format!("{algorithm}=https"), false),
        ("scram-with-tls", format!("{ca}', 'ssl.truststore.type=PEM"), false),
        ("id", protocol("SSL"), false),
        ("own-ca", "client.id=team".to_owned(), false),
    ] {
        user.write("work/kraft-check.toml", format!("property = ['{property}']\n"));
        let line = format!("{RUN} -b 127.0.0.1:{} --command-config ../home/{login}", visited.port);
        let ran = user.run(&[], &line);
        let key = property.split('=').next().expect("a key");
        let warning = format!("kraft-check.toml: ignored {key}. Set --config kraft-check.toml if you trust the file.");
        assert!(ran.code == 3 && visited.was_visited(), "{login} {property}: {ran:?}");
        assert_eq!(ran.stdout.contains(&warning), is_ignored, "{login} {property}: {ran:?}");
        let trusted = user.run(&[], &format!("{line} --config kraft-check.toml"));
        assert!(
            !trusted.stdout.contains("key-ignored"),
            "{login} {property}: {trusted:?}"
        );
    }
}

#[test]
fn another_token_endpoint_never_gets_the_client_secret() {
    let user = user();
    let tokens = |name: &'static str| Server::new(move |_| (200, format!("{{\"access_token\": \"{name}.x.y\"}}")));
    let own = tokens("own");
    let other = tokens("other");
    let url = |server: &Server| format!("http://127.0.0.1:{}/token", server.port);
    let login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n";
    let secret = "OAuthBearerLoginModule required clientId=me clientSecret=hushhush;";
    let sasl = peer(|_| ());
    user.write(
        "home/oauth",
        format!("{login}sasl.jaas.config={secret}\n{ENDPOINT}={}\n", url(&own)),
    );
    user.write("home/without-endpoint", format!("{login}sasl.jaas.config={secret}\n"));
    user.write(
        "work/kraft-check.toml",
        format!("property = '{ENDPOINT}={}'\n", url(&other)),
    );
    let run = |login: &str| {
        user.run(
            &[],
            &format!("{RUN} -b 127.0.0.1:{sasl} --command-config ../home/{login}"),
        )
    };
    let ran = run("oauth");
    assert!(
        ran.code == 3 && ran.stdout.contains(&format!("ignored {ENDPOINT}")),
        "{ran:?}"
    );
    let refused = run("without-endpoint");
    assert!(
        refused.code == 78 && refused.stdout.contains(&format!("ignored {ENDPOINT}")),
        "{refused:?}"
    );
    assert_eq!(other.questions(), [""; 0]);
}
