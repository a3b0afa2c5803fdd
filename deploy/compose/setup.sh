#!/bin/sh
# Makes the certificates and configurations of three nodes on one machine, once:
#   sh setup.sh FOLDER
# ADDRESS is the machine's IP address, by default its first one. PORTS_FROM moves all ports up by so many.
set -eu
cd "$1"
regions="paris lyon marseille"
from=${PORTS_FROM:-0}

address=${ADDRESS:-$(hostname -I | cut -d ' ' -f 1)}
bind=
if [ -z "$address" ] || [ "$address" = 127.0.0.1 ]; then # a machine without a network
	address=127.0.0.1 bind=127.0.0.1
fi

random() { head -c 32 /dev/urandom | base64 | tr -d '\n'; }

if [ ! -e secrets.yaml ]; then
	rm -rf ca $regions # what a broken run has left
	maille cert ca --cluster maille --dir ca
	for region in $regions; do
		maille cert node --ca ca --name "$region" --region "$region" --dir "$region/certs"
		maille cert operator --ca ca --dir "$region/certs" # commands on one node can name the others
	done
	(umask 077 && printf 'gossip_keys: ["%s"]\nkeys:\n  APIcompose: "%s"\n' "$(random)" "$(random)" >secrets.yaml.new)
	mv secrets.yaml.new secrets.yaml
fi

# The ports of the second node are 10 above those of the first, and so on. The address can have changed
# since the last start.
i=$from
for region in $regions; do
	(umask 077 && cat >"$region/node.yaml") <<END
name: $region
region: $region
data_dir: data
certs_dir: certs
bind: $bind
advertise: $address
ports:
  signal: $((7880 + i))
  ice_tcp: $((7881 + i))
  media_udp: $((7882 + i))
  link: $((7883 + i))
  cluster: $((7884 + i))
  gossip: $((7946 + i))
admin: 127.0.0.1:$((6789 + i))
seeds: ["$address:$((7946 + from))", "$address:$((7956 + from))", "$address:$((7966 + from))"]
bootstrap_expect: 3
$(cat secrets.yaml)
END
	maille config check "$region/node.yaml"
	i=$((i + 10))
done

echo
echo "Once all nodes are up, open two of these URLs in separate tabs:"
i=$from
for region in $regions; do
	token=$(maille token create -c "$region/node.yaml" --room demo --identity "$region")
	echo "http://127.0.0.1:$((7880 + i))/#room=demo&name=$region&token=$token"
	i=$((i + 10))
done
