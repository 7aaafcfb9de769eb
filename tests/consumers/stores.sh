# shellcheck shell=sh
# Functions for the commands that create stores in tests/consumers. The result is the file "store".
set -eu

P256='ec -pkeyopt ec_paramgen_curve:P-256'

# Writes NAME.key, NAME.crt, and NAME.chain with the certificates up to the root. The name without digits is the user.
issue() { # name, issuer, CA:TRUE or CA:FALSE, type of the key, more options
    name=$1 issuer=$2 constraint=$3 key=${4:-$P256} options=${5:-}
    [ "$issuer" = "$name" ] || options="$options -CA $issuer.crt -CAkey $issuer.key"
    : >"$name.chain"
    # shellcheck disable=SC2086 # the options are words
    openssl req -x509 -config /dev/null -newkey $key -nodes -keyout "$name.key" -out "$name.crt" -days 2 $options \
        -subj "/CN=$(echo "$name" | tr -d 0-9)" -addext "basicConstraints=$constraint" -addext subjectAltName=IP:127.0.0.1
    chain=$(cat "$name.crt" "$issuer.chain")
    echo "$chain" >"$name.chain"
    cat "$name.key" "$name.chain" >"$name.pem"
}

export_p12() { # name, more options
    name=$1
    shift
    openssl pkcs12 -export -in "$name.pem" -name "$name" -out store -passout pass:hushhush "$@"
}

encrypt_key() { # options
    openssl pkcs8 -topk8 -in ops.key -passout pass:hushhush "$@" | cat - ops.chain >store
}

keytool() {
    command keytool -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC "$@"
}

add_key() { # name, type of the store, more options
    name=$1 type=$2
    shift 2
    export_p12 "$name" -out added.p12
    keytool -importkeystore -srckeystore added.p12 -srcstorepass hushhush -destkeystore store -deststoretype "$type" \
        -deststorepass hushhush -noprompt "$@"
}

add_trusted() { # name, type of the store
    keytool -importcert -alias "trusted-$1" -file "$1.crt" -keystore store -storetype "$2" -storepass hushhush -noprompt
}

export_with_nss() {
    mkdir nss
    certutil -N -d nss --empty-password
    pk12util -i ops.p12 -d nss -W hushhush
    pk12util -o store -n ops -d nss -W hushhush
}

authorities() {
    issue root root CA:TRUE
    issue below1 root CA:TRUE
    issue below2 root CA:TRUE
    issue ops below2 CA:FALSE
    issue node root CA:FALSE
    issue foreign foreign CA:TRUE
    issue guest foreign CA:FALSE
    export_p12 ops -out ops.p12
}
