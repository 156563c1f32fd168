// SPDX-License-Identifier: Apache-2.0

// This program runs flannel's own Kubernetes subnet manager, its vxlan, host-gw and wireguard backends, and its nftables
// rules, as "flanneld --kube-subnet-mgr --ip-masq" does. It omits etcd and the other backends, with their dependencies.
// NODE_NAME names the Node.
package main

import (
	"context"
	"flag"
	"log"
	"sync"

	"github.com/flannel-io/flannel/pkg/backend"
	_ "github.com/flannel-io/flannel/pkg/backend/hostgw"
	_ "github.com/flannel-io/flannel/pkg/backend/vxlan"
	_ "github.com/flannel-io/flannel/pkg/backend/wireguard"
	"github.com/flannel-io/flannel/pkg/ip"
	"github.com/flannel-io/flannel/pkg/ipmatch"
	"github.com/flannel-io/flannel/pkg/subnet/kube"
	"github.com/flannel-io/flannel/pkg/trafficmngr/nftables"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	server := flag.String("kube-api-url", "", "URL of the API server")
	kubeconfig := flag.String("kubeconfig-file", "", "path of the kubeconfig")
	netConfig := flag.String("net-config-path", "", "path of net-conf.json")
	iface := flag.String("iface", "", "name or address of the interface that leads to other nodes")
	subnetFile := flag.String("subnet-file", "", "file that is written when the network is ready")
	flag.Parse()

	ctx := context.Background()
	var wg sync.WaitGroup
	subnets := must(kube.NewSubnetManager(ctx, *server, *kubeconfig, "flannel.alpha.coreos.com", *netConfig, true))
	config := must(subnets.GetNetworkConfig(ctx))
	families := must(ipmatch.GetIPFamily(config.EnableIPv4, config.EnableIPv6))
	external := must(ipmatch.LookupExtIface(*iface, "", "", families, ipmatch.PublicIPOpts{}))
	network := must(must(backend.NewManager(ctx, subnets, external).GetBackend(config.BackendType)).RegisterNetwork(ctx, &wg, config))
	lease := network.Lease()

	rules := &nftables.NFTablesManager{}
	check(rules.Init(ctx))
	check(rules.SetupAndEnsureMasqRules(ctx, config.Network, ip.IP4Net{}, ip.IP4Net{}, config.IPv6Network, ip.IP6Net{}, ip.IP6Net{}, lease, 5, false))
	rules.SetupAndEnsureForwardRules(ctx, config.Network, config.IPv6Network, 5)

	check(subnets.HandleSubnetFile(*subnetFile, config, true, lease.Subnet, lease.IPv6Subnet, network.MTU()))
	check(subnets.CompleteLease(ctx, lease, &wg))
	network.Run(ctx)
}
