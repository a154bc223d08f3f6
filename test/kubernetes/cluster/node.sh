#!/usr/bin/env bash
# A real Kubernetes node: API server, scheduler, controllers, kubelet, containerd, kube-proxy and CoreDNS.
# It runs as an unprivileged user in its own user, PID, mount and network namespaces, so it has no route out and cannot
# change the host's cgroups, kernel settings or firewall. For the same reason, CPU and memory limits are not enforced.
#
#   node.sh up DIR            start it in a new directory (needs root, to map the user ids); about 20 s
#   node.sh in DIR COMMAND…   run a command on the node, with kubectl and helm on the PATH
#   node.sh load DIR FILE     import an image archive
#   node.sh down DIR          end every process in it, and delete the directory
#
# Pods reach the node at 10.88.0.1, where a test can start redis-server with `--daemonize yes`. All users must be able to
# read DIR, and any folder that a command or a pod uses.
set -euo pipefail
self=$(realpath "$0"); verb=${1:?up, in, load or down}; dir=$(realpath -m "${2:?a directory}"); shift 2
tools=${CLUSTER_TOOLS:-${TMPDIR:-/tmp}/onceward-node-tools-1.34}
first_id=200000; node=10.88.0.1; dns=10.88.0.1
export PATH="$tools/bin:$PATH:/usr/sbin:/sbin" KUBECONFIG="$dir/kubeconfig" CONTAINERD_ADDRESS=/run/containerd/containerd.sock

retry() { for _ in $(seq 240); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done; echo "timed out: $*; see $dir/*.log" >&2; return 1; }
start() { "$@" >"$dir/$1.log" 2>&1 & }

install_tools() {
  for program in containerd buildah busybox nft conntrack ip curl jq /usr/lib/cni/bridge; do
    command -v "$program" >/dev/null && continue
    apt-get update -qq
    apt-get install -y -qq --no-install-recommends containerd buildah busybox-static nftables conntrack iproute2 curl jq \
      containernetworking-plugins
    break
  done
  [ -x "$tools/bin/kubelet" ] || micromamba create -y -q -p "$tools" -c conda-forge etcd=3.4.16 kubernetes-server=1.34.3 \
    kubernetes-node=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0 coredns=1.8.4 runc=1.4.1 redis-server=8.8
}

build_pause_image() {
  local buildah=(buildah --root "$dir/build" --runroot "$dir/build-run" --storage-driver vfs) container
  container=$("${buildah[@]}" from scratch)
  "${buildah[@]}" copy -q "$container" "$(command -v busybox)" /busybox >/dev/null
  "${buildah[@]}" config --entrypoint '["/busybox","sleep","infinity"]' "$container"
  "${buildah[@]}" commit -q "$container" "docker-archive:$dir/pause.tar:registry.example/pause:1" >/dev/null
  rm -rf "$dir/build" "$dir/build-run"
}

write_settings() {
  openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out crt -subj /CN=cluster -addext "subjectAltName=IP:$node,IP:10.96.0.1" 2>/dev/null
  echo 'test-token,admin,1,system:masters' >tokens
  cat >kubeconfig <<END
{ apiVersion: v1, kind: Config, current-context: c, contexts: [{ name: c, context: { cluster: c, user: c } }],
  clusters: [{ name: c, cluster: { server: "https://$node:6443", certificate-authority: "$dir/crt" } }],
  users: [{ name: c, user: { token: test-token } }] }
END
  cat >containerd.toml <<END
version = 2
root = "$dir/containerd"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example/pause:1"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "$dir/cni" }
END
  mkdir cni
  cat >cni/10-pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "isGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.88.0.0/16", "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: { KubeletInUserNamespace: true }
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
failCgroupV1: false
localStorageCapacityIsolation: false
evictionHard: { memory.available: 1Mi, nodefs.available: 1Mi, imagefs.available: 1Mi }
imageGCHighThresholdPercent: 100
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$dns]
clusterDomain: cluster.local
resolvConf: ""
END
  printf '.:53 {\n  bind %s\n  kubernetes cluster.local {\n    kubeconfig %s c\n  }\n  template ANY ANY invalid {\n    rcode NXDOMAIN\n  }\n}\n' "$dns" "$KUBECONFIG" >Corefile
}

# PID 1 of the namespaces. When it ends, the kernel ends everything else in them.
run_node() {
  cd "$dir"
  mount --make-rshared /
  for folder in /run /var/log /var/lib; do mount -t tmpfs tmpfs $folder; done
  mount -t proc proc /proc
  hostname node
  ip link set lo up
  ip link add pods up type bridge
  ip address add $node/16 dev pods
  ip route add default dev pods
  sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
  start containerd --config containerd.toml
  start etcd --data-dir etcd
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $node --tls-cert-file crt --tls-private-key-file key \
    --token-auth-file tokens --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 --service-account-key-file crt \
    --service-account-signing-key-file key --service-account-issuer https://cluster --kubelet-preferred-address-types InternalIP --cert-dir certs --watch-cache=false
  retry kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file crt --service-account-private-key-file key \
    --flex-volume-plugin-dir "$dir/plugins"
  start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  start kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 \
    --conntrack-tcp-timeout-close-wait 0 --oom-score-adj 0 --cluster-cidr 10.88.0.0/16
  start coredns -conf Corefile
  ctr -n k8s.io images import pause.tar >/dev/null
  start kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $node --root-dir "$dir/kubelet" --cert-dir certs --volume-plugin-dir "$dir/plugins"
  wait
}

case $verb in
  up)
    (flock 9; install_tools) 9>"$tools.lock" # test files start their nodes concurrently
    mkdir "$dir" && cd "$dir"
    build_pause_image
    write_settings
    cp "$self" cluster
    chown -R $first_id:$first_id "$dir"
    setsid unshare --user --net --mount --uts --ipc --pid --fork --kill-child sleep infinity >holder.log 2>&1 &
    retry pgrep -P $!
    pgrep -P $! >pid
    for map in uid_map gid_map; do echo "0 $first_id 65536" >"/proc/$(cat pid)/$map"; done
    setsid "$self" in "$dir" "$dir/cluster" node "$dir" >node.log 2>&1 &
    retry "$self" in "$dir" kubectl wait --for=condition=Ready node/node --timeout=1s
    retry "$self" in "$dir" kubectl get serviceaccount default
    ;;
  node) run_node ;;
  in) exec nsenter --target "$(cat "$dir/pid")" --user --net --mount --uts --ipc --pid \
        env -i -C "$PWD" PATH="$PATH" HOME="$dir" KUBECONFIG="$KUBECONFIG" CLUSTER_TOOLS="$tools" "$@" ;;
  load) "$self" in "$dir" ctr -n k8s.io images import - <"${1:?an image archive}" ;;
  down)
    if [ -s "$dir/pid" ]; then # it is missing if `up` failed early
      pid=$(cat "$dir/pid")
      if [ "$(ps -o args= -p "$pid")" = "sleep infinity" ]; then kill -KILL "$pid"; fi
      retry test ! -d "/proc/$pid"
    fi
    rm -rf "$dir"
    ;;
esac
