#!/usr/bin/env bash
# Makes the certificates that the tests use: authorities, a node, a client, and certificates with one fault each.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
KEY=(-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes)
FROM=20200101000000Z
UNTIL=21200101000000Z
LOCAL=DNS:localhost,IP:127.0.0.1
BOTH=serverAuth,clientAuth
# Only `openssl ca` can set both dates.
issue() { # FILE KEY NAME EXTENSIONS FROM UNTIL SIGNER...
  : > "$work/index"
  printf '[ca]\ndefault_ca=own\n[own]\ndatabase=%s/index\nnew_certs_dir=%s\nrand_serial=yes\ndefault_md=sha256\n' \
    "$work" "$work" > "$work/config"
  printf 'policy=any\n[any]\ncommonName=supplied\n[extensions]\n%b\n' "$4" >> "$work/config"
  openssl req "${KEY[@]}" -subj "/CN=$3" -keyout "$2" -out "$work/request"
  openssl ca -batch -notext -config "$work/config" -extensions extensions -startdate "$5" -enddate "$6" \
    -in "$work/request" -out "$1.pem" "${@:7}"
}
authority() { # FILE NAME UNTIL
  issue "$1" "$work/$1.key" "$2" basicConstraints=critical,CA:true $FROM "$3" -selfsign -keyfile "$work/$1.key"
}
certificate() { # FILE NAME USAGES AUTHORITY [HOSTS FROM UNTIL]
  issue "$1" "$1.key" "$2" "subjectAltName=${5:-$LOCAL}\nextendedKeyUsage=$3" "${6:-$FROM}" "${7:-$UNTIL}" \
    -cert "$4.pem" -keyfile "$work/$4.key"
}
authority ca 'test authority' 21210101000000Z
authority other-ca 'other authority' 21220101000000Z
authority expired-ca 'expired authority' 20210101000000Z
certificate node node $BOTH ca
certificate client client clientAuth ca
certificate stranger node $BOTH other-ca
certificate orphan node $BOTH expired-ca
certificate expired node $BOTH ca $LOCAL $FROM 20210101000000Z
certificate future node $BOTH ca $LOCAL 21190101000000Z
certificate only-name node $BOTH ca DNS:localhost
certificate only-ip node $BOTH ca IP:127.0.0.1 $FROM 21100101000000Z
