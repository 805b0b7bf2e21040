// Package kubelet runs the Kubernetes guide on a real node, with the Dockerfile's image, the chart and its
// hooks, a kubelet, containerd, kube-proxy and CoreDNS. Clients write throughout, and every acknowledged
// write is read back.
//
// The node runs in its own namespaces with no external network access (see node/node.sh). The tests need
// root, Debian 12 on amd64, cgroup v1 and micromamba, and are skipped otherwise.
//
//	go test -tags soak -v -timeout 60m ./testenv/kubelet [-revision COMMIT]
package kubelet
