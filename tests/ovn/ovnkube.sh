#!/usr/bin/env bash
# Stands in for ovnkube inside a lab: ovnkube.sh FUNCTION [ARGUMENT...]
#
# Open vSwitch and OVN are real. The layout is OpenShift's: shared gateway mode, dual stack,
# ipForwarding=Restricted. Each node's eth0 is a port of br-ex, whose MAC and IP addresses the host
# shares with the node's gateway router. Pods are namespaces behind br-int.
#
#   eth0 - br-ex - ext-NODE - gr-NODE - join - cluster - NODE - Pods, ovn-k8s-mp0
#
# The datapath is the userspace one, unless DATAPATH=system chooses the kernel's.
set -euo pipefail

datapath=${DATAPATH:-netdev}
run=/run/ovn # a lab's /run is its own
host_ip=169.254.0.2 # the host's source address towards cluster IPs
hop_ip=169.254.0.4  # an imaginary next hop between host and gateway router
hop_mac=0a:58:a9:fe:00:04

at() { # HOST COMMAND...: runs it with that host's Open vSwitch
  OVS_RUNDIR=$run/$1 OVN_RUNDIR=$run/$1 ip netns exec "$@"
}

nb() { at sw ovn-nbctl --timeout=60 "$@"; }

daemon() { # HOST NAME COMMAND...: it has priority, because it does a kernel's work
  at "$1" nice -n -15 "${@:3}" --detach --no-chdir -vconsole:off -vsyslog:off \
    --pidfile="$run/$1/$2.pid" --log-file="$run/$1/$2.log"
}

database() { # HOST NAME SCHEMA
  mkdir -p "$run/$1"
  ovsdb-tool create "$run/$1/$2.db" "/usr/share/$3.ovsschema"
  daemon "$1" "$2" ovsdb-server "$run/$1/$2.db" --remote="punix:$run/$1/$2.sock"
}

connect() { # ROUTER SWITCH MAC NETWORK...
  nb lrp-add "$1" "$1-$2" "${@:3}" -- lsp-add "$2" "$2-$1" \
    -- set logical_switch_port "$2-$1" type=router addresses=router options:router-port="$1-$2"
}

compute_checksums() { # HOST: the userspace datapath does not complete them
  [ "$datapath" = system ] || at "$1" ethtool -K eth0 tx off >/dev/null
}

select_node() { # NODE: sets the variables that the functions below use
  node=$1
  i=${node#n}
  mac=$(<"$run/$node.mac")
  chassis=00000000-0000-4000-8000-00000000000$i
  patch_port=patch-out-$node-to-br-int
}

patch_number() { at "$node" ovs-vsctl get interface "$patch_port" ofport; }

add_flows() { at "$node" ovs-ofctl add-flows br-ex -; }

start_central() {
  for host in client router rogue; do compute_checksums $host; done
  database sw ovnnb_db ovn/ovn-nb
  database sw ovnsb_db ovn/ovn-sb
  daemon sw ovn-northd ovn-northd
  nb lr-add cluster -- ls-add join
  connect cluster join 0a:58:64:40:00:01 100.64.0.1/16 fd98::1/64
}

add_node() { # NODE
  at "$1" cat /sys/class/net/eth0/address >"$run/$1.mac"
  select_node "$1"
  start_node
}

start_node() {
  start_bridges
  add_logical_network
  start_controller
  configure_host
  add_default_flows
}

# Gives a node two traits of the kernel's datapath. The switch gets a frame only after the ingress
# hooks of the NIC, which becomes ens3. And the connections are in the kernel's conntrack.
add_node_like_kernel() { # NODE TRACKER...
  at "$1" cat /sys/class/net/eth0/address >"$run/$1.mac"
  select_node "$1"
  at "$node" sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1
  ip -n "$node" -batch - <<END
address flush eth0
link set eth0 down
link set eth0 name ens3 up
link add eth0 up type veth peer name wire
link set wire addrgenmode none arp off up
END
  at "$node" nft -f - <<END
table netdev datapath {
  chain in { type filter hook ingress device ens3 priority 99999; fwd to wire; }
  chain out { type filter hook ingress device wire priority -99999; fwd to ens3; }
}
END
  start_node
  ip -n "$node" link set ens3 master ovs-system
  at "$node" nice -n -15 "${@:2}" &>"$run/$node/tracker.log" &
}

leave_lab_network() {
  # With the kernel's datapath, each port has the master ovs-system, and the host gets no frame from it.
  ip -n "$node" -batch - <<END
link add ovs-system address 02:fe:00:00:01:0$i type bridge
link set eth0 master ovs-system
route delete local 10.244.$i.0/24 dev lo
route delete local fd00:244:$i::/64 dev lo
END
}

start_bridges() {
  local flags=()
  at "$node" sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1 net.ipv4.conf.all.arp_ignore=0
  ip -n "$node" address flush eth0
  if [ "$datapath" = netdev ]; then
    leave_lab_network
    flags=(--disable-system)
  fi
  database "$node" db openvswitch/vswitch
  at "$node" ovs-vsctl --no-wait init \
    -- add-br br-ex -- set bridge br-ex datapath_type="$datapath" other_config:hwaddr="$mac" \
    -- add-port br-ex eth0 \
    -- add-br br-int -- set bridge br-int datapath_type="$datapath" fail_mode=secure \
    -- set open . other_config:n-revalidator-threads=1
  daemon "$node" ovs-vswitchd ovs-vswitchd "${flags[@]}"
}

add_logical_network() {
  local gateway=gr-$node
  nb ls-add "$node" -- ls-add "ext-$node" -- lr-add "$gateway" \
    -- set logical_router "$gateway" options:chassis="$chassis" \
    options:lb_force_snat_ip=router_ip options:always_learn_from_arp_request=false
  connect cluster "$node" "0a:58:0a:f4:0$i:01" "10.244.$i.1/24" "fd00:244:$i::1/64"
  connect "$gateway" join "0a:58:64:40:00:1$i" "100.64.0.1$i/16" "fd98::1$i/64"
  connect "$gateway" "ext-$node" "$mac" "10.99.0.1$i/24" "fd00:99::1$i/64"
  nb lsp-add "ext-$node" "out-$node" \
    -- set logical_switch_port "out-$node" type=localnet addresses=unknown options:network_name=lan
  nb lsp-add "$node" "host-$node" \
    -- lsp-set-addresses "host-$node" "0a:58:0a:f4:0$i:02 10.244.$i.2 fd00:244:$i::2"
  nb lr-route-add "$gateway" 10.244.0.0/16 100.64.0.1 \
    -- lr-route-add "$gateway" fd00:244::/32 fd98::1 \
    -- lr-route-add "$gateway" 0.0.0.0/0 10.99.0.2 \
    -- lr-route-add "$gateway" ::/0 fd00:99::2 \
    -- lr-route-add "$gateway" 169.254.0.0/17 $hop_ip "$gateway-ext-$node" \
    -- static-mac-binding-add "$gateway-ext-$node" $hop_ip $hop_mac
  nb lr-route-add cluster "100.64.0.1$i" "100.64.0.1$i" \
    -- lr-route-add cluster "fd98::1$i" "fd98::1$i" \
    -- --policy=src-ip lr-route-add cluster "10.244.$i.0/24" "100.64.0.1$i" \
    -- --policy=src-ip lr-route-add cluster "fd00:244:$i::/64" "fd98::1$i"
}

start_controller() {
  at "$node" ovs-vsctl set open . \
    external_ids:system-id="$chassis" \
    external_ids:hostname="$node" \
    external_ids:ovn-bridge-datapath-type="$datapath" \
    external_ids:ovn-remote=unix:$run/sw/ovnsb_db.sock \
    external_ids:ovn-encap-type=geneve \
    external_ids:ovn-encap-ip="10.99.0.1$i" \
    external_ids:ovn-bridge-mappings=lan:br-ex
  at "$node" ovs-vsctl add-port br-int ovn-k8s-mp0 -- set interface ovn-k8s-mp0 \
    type=internal mtu_request=1400 mac="\"0a:58:0a:f4:0$i:02\"" external_ids:iface-id="host-$node"
  daemon "$node" ovn-controller ovn-controller
  at "$node" ovs-vsctl --timeout=60 wait-until interface "$patch_port" 'ofport>0'
}

configure_host() {
  ip -n "$node" -batch - <<END
link set br-ex up
address add 10.99.0.1$i/24 dev br-ex
address add fd00:99::1$i/64 dev br-ex nodad
route add default via 10.99.0.2
route add default via fd00:99::2
link set ovn-k8s-mp0 up
address add 10.244.$i.2/24 dev ovn-k8s-mp0
address add fd00:244:$i::2/64 dev ovn-k8s-mp0 nodad
route add 10.244.0.0/16 via 10.244.$i.1
route add fd00:244::/32 via fd00:244:$i::1
address add $host_ip/17 dev br-ex
address add fd69::2/112 dev br-ex nodad preferred_lft 0
neighbour add $hop_ip lladdr $hop_mac dev br-ex
route add 10.96.0.0/16 via $hop_ip
END
  at "$node" sysctl -qw net.ipv4.ip_forward=0 net.ipv4.conf.{br-ex,ovn-k8s-mp0}.forwarding=1
  at "$node" nft 'add table ip ovn; add chain ip ovn arrive { type nat hook prerouting priority -100; }'
}

add_default_flows() {
  patch=$(patch_number)
  add_flows <<END
# Geneve
priority=200,in_port=eth0,dl_dst=$mac,udp,udp_dst=6081 actions=LOCAL
priority=200,in_port=LOCAL,udp,udp_dst=6081 actions=eth0
# Host and router both learn their neighbours. New connections are the host's.
priority=10,dl_dst=$mac actions=$patch,NORMAL
table=1,priority=14,icmp6,icmp_type=136 actions=FLOOD
table=1,priority=10 actions=LOCAL
# The host's requests for cluster IPs, and their replies; only IPv4 is imitated.
priority=500,in_port=LOCAL,ip,nw_dst=10.96.0.0/16 actions=ct(commit,zone=64001,nat(src=$host_ip),table=2)
table=2 actions=mod_dl_dst:$mac,$patch
priority=500,in_port=$patch,ip,nw_dst=$host_ip actions=ct(zone=64001,nat,table=3)
table=3 actions=mod_dl_src:$hop_mac,mod_dl_dst:$mac,LOCAL
END
  for family in ip ipv6; do
    add_flows <<END
# A connection's mark says whether router or host gets the replies.
priority=100,in_port=$patch,$family actions=ct(commit,zone=64000,exec(set_field:1->ct_mark)),eth0
priority=100,in_port=LOCAL,$family actions=ct(commit,zone=64000,exec(set_field:2->ct_mark)),eth0
priority=50,dl_dst=$mac,$family actions=ct(zone=64000,table=1)
table=1,priority=100,$family,ct_state=+est,ct_mark=1 actions=$patch
END
  done
}

add_pod() { # NODE NAME IPV4 IPV6 COMMAND...: at most one on a node
  select_node "$1"
  local pod=$2 ipv4=$3 ipv6=$4 pod_mac=0a:58:0a:f4:0$i:10 veth=c0ffee$i
  touch "/run/netns/$pod"
  unshare --net="/run/netns/$pod" true
  ip -n "$node" link add "$veth" mtu 1400 up \
    type veth peer name eth0 mtu 1400 address "$pod_mac" netns "$pod"
  [ "$datapath" = system ] || ip -n "$node" link set "$veth" master ovs-system
  ip -n "$pod" -batch - <<END
link set eth0 up
address add $ipv4/24 dev eth0
address add $ipv6/64 dev eth0 nodad
route add default via 10.244.$i.1
route add default via fd00:244:$i::1
END
  compute_checksums "$pod"
  at "$node" ovs-vsctl add-port br-int "$veth" -- set interface "$veth" external_ids:iface-id="$pod"
  nb lsp-add "$node" "$pod" -- lsp-set-addresses "$pod" "$pod_mac $ipv4 $ipv6"
  at "$pod" "${@:5}" &>"$run/$pod.log" &
}

balance() { # FRONT BACK
  local name=${balancer:-$node}
  nb --wait=hv --may-exist lb-add "$name" "$1" "$2" tcp \
    -- set load_balancer "$name" options:reject=true options:neighbor_responder=none \
    -- --may-exist lr-lb-add "gr-$node" "$name"
}

serve_ipv4() { # NODE ADDRESS POD_IP CLUSTER_IP
  select_node "$1"
  patch=$(patch_number)
  balance "$2:80" "$3:8080"
  add_flows <<END
priority=110,in_port=eth0,arp,arp_op=1,arp_tpa=$2 actions=LOCAL
priority=110,in_port=eth0,tcp,nw_dst=$2,tp_dst=80 actions=$patch
priority=110,in_port=eth0,icmp,nw_dst=$2,icmp_type=3,icmp_code=4 actions=$patch
priority=110,in_port=$patch,tcp,nw_src=$2,tp_src=80 actions=eth0
END
  # A request that reaches the host goes on as the host's own request for the cluster IP.
  balance "$4:80" "$3:8080"
  at "$node" nft add rule ip ovn arrive ip daddr "$2" tcp dport 80 dnat to "$4"
}

serve_ipv6() { # NODE ADDRESS POD_IP
  select_node "$1"
  patch=$(patch_number)
  balance "[$2]:80" "[$3]:8080"
  add_flows <<END
priority=110,in_port=eth0,icmp6,icmp_type=135,icmp_code=0,nd_target=$2 actions=LOCAL
priority=110,in_port=eth0,tcp6,ipv6_dst=$2,tp_dst=80 actions=$patch
priority=110,in_port=eth0,icmp6,ipv6_dst=$2,icmp_type=2,icmp_code=0 actions=$patch
priority=110,in_port=$patch,tcp6,ipv6_src=$2,tp_src=80 actions=eth0
END
}

serve_locally() { # NODE IPV4 IPV6 POD_IPV4 POD_IPV6: as with the policy Local, without SNAT
  balancer=$1-local
  serve_ipv4 "$1" "$2" "$4" 10.96.0.254
  serve_ipv6 "$1" "$3" "$5"
  nb --wait=hv set load_balancer "$balancer" options:skip_snat=true
}

route_via_host() { # NODE ADDRESS: as in local gateway mode, br-ex leaves the requests to the host
  at "$1" ovs-ofctl del-flows br-ex "in_port=eth0,tcp,nw_dst=$2"
}

"$@"
