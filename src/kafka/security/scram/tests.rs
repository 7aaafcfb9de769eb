use std::sync::Arc;

use crate::kafka::security::{Login, SaslError, ScramHash, Secret};

/// The example exchange of RFC 7677, section 3.
const NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
const CHALLENGE: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
const PROOF: &str =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const SIGNATURE: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

struct Case {
    hash: ScramHash,
    user: &'static str,
    password: &'static str,
    nonce: &'static str,
    first: &'static str,
    challenge: &'static str,
    proof: &'static str,
    signature: &'static str,
}

/// The first case is from RFC 7677. The others were generated with hashlib and hmac of Python 3.11,
/// which also reproduce the first case.
const CASES: [Case; 3] = [
    Case {
        hash: ScramHash::Sha256,
        user: "user",
        password: "pencil",
        nonce: NONCE,
        first: "n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
        challenge: CHALLENGE,
        proof: PROOF,
        signature: SIGNATURE,
    },
    Case {
        hash: ScramHash::Sha512,
        user: "user",
        password: "pencil",
        nonce: NONCE,
        first: "n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
        challenge: "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=8192",
        proof: "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=6HZ5rUA3PgkE/X3DbWzXrokJFsM9zr9o7EgisWdn\
                KczXrIzjgD4BKpBTn7XAOVwLeZUg1pFRTcesJnSwFTQsIw==",
        signature: "v=RqO11yK/xS8vUqXJmCYvXcKjTIkTicWzQEDh94upkSMgEZfW9mqg9ws9DPT5rQ74uE1weAEpGS1Y6Q6l6KVKXw==",
    },
    // The user name needs escaping, and the password isn't ASCII.
    Case {
        hash: ScramHash::Sha512,
        user: "a=b,ü",
        password: "hushhush-ß",
        nonce: "fyko+d2lbbFgONRvkyko",
        first: "n,,n=a=3Db=2Cü,r=fyko+d2lbbFgONRvkyko",
        challenge: "r=fyko+d2lbbFgONRvkykoXYZ,s=QSXCR+Q6sek8bf92,i=4096",
        proof: "c=biws,r=fyko+d2lbbFgONRvkykoXYZ,p=wkjUjzxFG7PXotrXfUU4N3EgTDPRbyovYUcVouTbbsbZ1bHdTcmYGJNjna7wxQw/Tur9\
                N7KDL14MyzmeAghsmg==",
        signature: "v=GeWOLkIbMWEM9CfGbmw/CfSVxIXRphWJTch4MnnmtMnPJRAFA0hmTyw7rcXzodOOJX4xAMvrXJgiEdMoxQy1vw==",
    },
];

fn login(hash: ScramHash, user: &str, password: &str) -> Login {
    Login::scram(hash, user.to_owned(), Secret::new(password))
}

fn rfc_login() -> Login {
    login(ScramHash::Sha256, "user", "pencil")
}

#[test]
fn messages_match_the_reference_exchanges() {
    for case in &CASES {
        let login = login(case.hash, case.user, case.password);
        let mut turn = login.begin_with_nonce(case.nonce).expect("SCRAM");
        assert_eq!(String::from_utf8(turn.first()).expect("text"), case.first);
        let proof = turn
            .next(case.challenge.as_bytes())
            .expect("a valid challenge")
            .expect("a proof");
        assert_eq!(String::from_utf8(proof).expect("text"), case.proof);
        assert_eq!(turn.next(case.signature.as_bytes()), Ok(None));
    }
}

#[test]
fn invalid_challenges_are_rejected_before_key_derivation() {
    let salt = "s=W22ZaJ0SNY7soEsUEjb6gQ==";
    let long_salt = format!("r={NONCE}x,s={},i=4096", "QUJD".repeat(400));
    let long_nonce = format!("r={NONCE}{},{salt},i=4096", "x".repeat(5_000));
    let invalid_challenges = [
        (format!("r=another,{salt},i=4096"), "nonce"),
        (format!("r={NONCE},{salt},i=4096"), "nonce"),
        (format!("r=x{NONCE},{salt},i=4096"), "nonce"),
        (format!("r={NONCE}x,{salt},i=1"), "iteration count"),
        (format!("r={NONCE}x,{salt},i=4095"), "iteration count"),
        (format!("r={NONCE}x,{salt},i=1000001"), "iteration count"),
        (format!("r={NONCE}x,{salt},i=4294967295"), "iteration count"),
        (format!("r={NONCE}x,{salt},i=-4096"), "iteration count"),
        (format!("r={NONCE}x,{salt},i="), "iteration count"),
        (format!("r={NONCE}x,{salt}"), "i="),
        (format!("r={NONCE}x,i=4096"), "s="),
        (format!("{salt},i=4096,r={NONCE}x"), "r="),
        (format!("m=more,r={NONCE}x,{salt},i=4096"), "m="),
        (format!("r={NONCE}x,s=,i=4096"), "salt"),
        (format!("r={NONCE}x,s=***,i=4096"), "salt"),
        (long_salt, "salt"),
        (long_nonce, "invalid message"),
        (String::new(), "r="),
        (",,,,=,=".to_owned(), "r="),
    ];
    for (challenge, reason) in invalid_challenges {
        let login = rfc_login();
        let mut turn = login.begin_with_nonce(NONCE).expect("SCRAM");
        match turn.next(challenge.as_bytes()) {
            Err(SaslError::InvalidResponse(message)) => assert!(message.contains(reason), "{challenge}: {message}"),
            other => panic!("{challenge}: {other:?}"),
        }
        assert_eq!(login.derivations(), 0, "{challenge}");
        // A valid challenge after an invalid one is also rejected.
        assert!(turn.next(CHALLENGE.as_bytes()).is_err(), "{challenge}");
    }
    let no_text = rfc_login().begin_with_nonce(NONCE).expect("SCRAM").next(&[0xff, 0xfe]);
    assert!(matches!(no_text, Err(SaslError::InvalidResponse(_))));
}

#[test]
fn invalid_server_signatures_are_rejected() {
    let wrong = "v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";
    for signature in [
        wrong,
        "v=",
        "v=6rri",
        "v=***",
        "",
        "x=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        "v",
    ] {
        let login = rfc_login();
        let mut turn = login.begin_with_nonce(NONCE).expect("SCRAM");
        let _proof = turn.next(CHALLENGE.as_bytes()).expect("a valid challenge");
        assert!(
            matches!(turn.next(signature.as_bytes()), Err(SaslError::InvalidResponse(_))),
            "{signature}"
        );
    }
}

#[test]
fn server_errors_are_shortened_and_hide_the_password() {
    let long = format!("e={}", "x".repeat(4_000));
    let errors = [
        ("e=unknown-user", "unknown-user"),
        ("e=in\u{1b}[31mred", "in [31mred"),
        (&long, "xxx"),
    ];
    for (error, quoted) in errors {
        let login = rfc_login();
        let mut turn = login.begin_with_nonce(NONCE).expect("SCRAM");
        let _proof = turn.next(CHALLENGE.as_bytes()).expect("a valid challenge");
        match turn.next(error.as_bytes()) {
            Err(SaslError::Rejected(words)) => assert!(words.contains(quoted) && words.len() <= 120, "{words}"),
            other => panic!("{other:?}"),
        }
    }
    let login = login(ScramHash::Sha512, "probe", "hushhush");
    let mut turn = login.begin_with_nonce(NONCE).expect("SCRAM");
    match turn.next(b"e=the password hushhush is wrong") {
        Err(SaslError::Rejected(words)) => assert!(!words.contains("hush"), "{words}"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn derived_keys_are_cached_per_salt_up_to_a_limit() {
    let login = Arc::new(login(ScramHash::Sha512, "probe", "hushhush"));
    let once = |nonce: &str, salt: &str| {
        let mut turn = login.begin_with_nonce(nonce).expect("SCRAM");
        let challenge = format!("r={nonce}x,s={salt},i=4096");
        turn.next(challenge.as_bytes())
            .expect("a valid challenge")
            .expect("a proof")
    };
    let proofs: Vec<Vec<u8>> = (0..100)
        .map(|number| once(&format!("nonce{number}"), "c2FsdA=="))
        .collect();
    assert_eq!(login.derivations(), 1);
    assert!(
        proofs.iter().skip(1).all(|proof| *proof != proofs[0]),
        "every proof has a different nonce"
    );
    for number in 10..40 {
        let _proof = once("nonce", &format!("c2Fs{number}AA"));
    }
    assert_eq!(login.derivations(), 31);
    let _proof = once("nonce", "c2Fs39AA");
    assert_eq!(login.derivations(), 31, "the newest keys are cached");
    let _proof = once("nonce", "c2FsdA==");
    assert_eq!(login.derivations(), 32, "the oldest key isn't cached");
}

#[test]
fn debug_output_hides_the_password() {
    let scram = login(ScramHash::Sha256, "probe", "hushhush");
    let plain = Login::plain("probe".to_owned(), Secret::new("hushhush"));
    for (login, mechanism) in [(&scram, "SCRAM-SHA-256"), (&plain, "PLAIN")] {
        let shown = format!("{login:?} {login:#?}");
        assert!(
            shown.contains(mechanism) && shown.contains("probe") && !shown.contains("hush"),
            "{shown}"
        );
        assert_eq!((login.mechanism(), login.user()), (mechanism, Some("probe")));
    }
}

#[test]
fn delegation_token_logins_set_tokenauth() {
    // See ScramMessages.ClientFirstMessage and ScramSaslClientTest in Kafka.
    let login = Login::delegation_token(ScramHash::Sha256, "token-id".to_owned(), Secret::new("hushhush"));
    let mut turn = login.begin_with_nonce(NONCE).expect("SCRAM");
    assert_eq!(
        String::from_utf8(turn.first()).expect("text"),
        format!("n,,n=token-id,r={NONCE},tokenauth=true")
    );
}
