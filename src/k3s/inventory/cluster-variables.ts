import { Type } from '@sinclair/typebox';
import {
  args,
  assignments,
  dictOf,
  dicts,
  flag,
  joined,
  list,
  marks,
  number,
  text,
  trimmed,
  words,
  yamlText,
} from '../../ansible/inventory/variable-kinds.ts';
import { exampleVersion } from '../rules/example-version.ts';
import { defaultDataFolder, startupFilesFolder } from '../rules/paths.ts';
import { supportedReleases } from '../rules/supported-releases.ts';
import { kubeconfigServerMalformed } from './error-codes.ts';
import { readStartupFiles } from './startup-files.ts';
import { podNetworks, serverArguments } from './techno-tim/values.ts';
import { variableProblem } from './variable-problem.ts';

/** Variables for k3s and the cluster: addresses, networks, labels, files and charts. */
export const clusterVariables = {
  k3s_version: text({
    scope: 'node',
    setting: false,
    read: trimmed,
    description: `The k3s version to run: a version, a minor version (its newest release), or a channel. Change it to upgrade the cluster node by node. New clusters: ${supportedReleases.oldest} to ${supportedReleases.newest}.`,
    example: exampleVersion,
  }),
  token: text({
    scope: 'node',
    read: (values, name) => values.secret(name),
    secret: true,
    description:
      'The server token. Servers join the cluster with it, and a restore needs it. If it is not set, the first server generates one.',
    example: "{{ lookup('env', 'K3S_TOKEN') }}",
  }),
  agent_bootstrap_token: flag({
    scope: 'node',
    default: true,
    description:
      'Whether an agent joins with a bootstrap token of its own. With false it gets the server token, which is full administrator access.',
  }),
  api_endpoint: text({
    scope: 'node',
    setting: false,
    read: trimmed,
    description:
      'Where agents, other servers and kubectl reach the API: `HOST`, `HOST:PORT` or `https://HOST:PORT`, with an IPv6 address in brackets before a port. A port here has the same effect as api_port. Default: the first server.',
    example: 'k3s.example.org',
  }),
  api_port: number({
    scope: 'node',
    setting: false,
    minimum: 1,
    maximum: 65535,
    default: 6443,
    description:
      'The port of api_endpoint. If that is a server itself or not set, servers listen on this port; behind a load balancer they listen on 6443. `https-listen-port` in server_config_yaml sets their port in any case.',
  }),
  extra_server_args: args({
    scope: 'server',
    read: serverArguments,
    default: '',
    description: 'Additional flags for `k3s server`, as a string or a list.',
    example: '--disable traefik',
  }),
  extra_agent_args: args({
    scope: 'agent',
    default: '',
    description: 'Additional flags for `k3s agent`, as a string or a list.',
    example: '--node-label disk=ssd',
  }),
  server_config_yaml: yamlText({
    scope: 'server',
    description: 'The content of /etc/rancher/k3s/config.yaml on servers.',
    example: 'write-kubeconfig-mode: "0600"\n',
  }),
  agent_config_yaml: yamlText({
    scope: 'agent',
    description: 'The content of /etc/rancher/k3s/config.yaml on agents.',
    example: 'node-label:\n  - disk=ssd\n',
  }),
  registries_config_yaml: yamlText({
    scope: 'node',
    description:
      'The content of /etc/rancher/k3s/registries.yaml: mirrors and credentials for image registries.',
    example: 'mirrors:\n  docker.io:\n    endpoint: [https://mirror.example.org]\n',
  }),
  // The reader checks the entries, because an error of the schema would quote their content.
  k3s_files: dictOf(Type.Unknown())({
    scope: 'node',
    read: readStartupFiles,
    description: `Files that k3s reads when it starts, such as an audit policy: a dict of names and their text. They are written to ${startupFilesFolder}, where settings can name them. A change restarts k3s.`,
    example: { 'resolv.conf': 'nameserver 192.0.2.53' },
  }),
  embedded_registry: flag({
    scope: 'node',
    k3sKey: 'embedded-registry',
    k3sRole: 'server',
    default: false,
    description:
      "Whether nodes share container images with each other through k3s' embedded registry mirror, so that only one node has to pull an image. It applies to the mirrors in registries_config_yaml, or to all registries if there are none. In a managed firewall, its ports are opened between the nodes.",
  }),
  extra_service_envs: assignments({
    scope: 'node',
    default: [],
    description: 'Environment variables of the k3s service, as NAME=value.',
    example: ['HTTPS_PROXY=http://proxy.example.org:3128'],
  }),
  extra_manifests: list({
    scope: 'server',
    default: [],
    description:
      'Manifest files on this machine for k3s to apply. Relative paths are searched beside the inventory, then beside the playbook. When a file leaves the list, its objects are deleted, except for those with data. File names must differ before the first dot, from each other and from the manifests of k3s itself (`traefik`, `coredns` …).',
    example: ['manifests/ingress.yaml'],
  }),
  opt_tls_san: words({
    scope: 'server',
    default: [],
    description: 'Additional names and addresses (SANs) for the API server certificate.',
    example: ['k3s.home.example.org'],
  }),
  cluster_cidr: words({
    scope: 'server',
    k3sKey: 'cluster-cidr',
    read: podNetworks,
    description: 'The networks for pods; IPv4 and IPv6 are separated by a comma. Default: 10.42.0.0/16.',
    example: '10.42.0.0/16,fd00:42::/56',
  }),
  service_cidr: words({
    scope: 'server',
    k3sKey: 'service-cidr',
    read: joined,
    description: 'The networks for services; IPv4 and IPv6 are separated by a comma. Default: 10.43.0.0/16.',
    example: '10.43.0.0/16,fd00:43::/112',
  }),
  cluster_context: text({
    scope: 'control',
    default: 'k3s-ansible',
    description:
      'The name of the cluster, and of its context and user in the kubeconfig. With the default, an inventory such as shop.yml or clusters/shop/hosts.yml names the cluster, or else its group, unless these names are generic.',
    example: 'home',
  }),
  cluster_labels: dictOf(Type.Union([Type.String(), Type.Number(), Type.Boolean()]))({
    scope: 'control',
    setting: false,
    default: {},
    description:
      'Cluster labels, used to select clusters with --all: `--cluster site=north`. Unlike node_labels, they are unknown to Kubernetes. fleet reads them from the first server.',
    example: { site: 'north', tier: 'canary' },
  }),
  kubeconfig: text({
    scope: 'control',
    description:
      'The kubeconfig file on this machine that the cluster is added to. Default: the one that kubectl changes, from KUBECONFIG or else ~/.kube/config.',
    example: './kubeconfig.yaml',
  }),
  kubeconfig_server: text({
    scope: 'control',
    read(values, name) {
      const url = trimmed(values, name) || undefined;
      if (url === undefined || (/^https:\/\/[^\s/?#@]+$/.test(url) && URL.canParse(url))) return url;
      throw variableProblem(values.host, name, kubeconfigServerMalformed({ value: url }));
    },
    description:
      'The API server URL in the kubeconfig, if this machine uses a different one than the nodes: behind NAT, through a tunnel or a published port. Its host is added to the API server certificate.',
    example: 'https://127.0.0.1:16443',
  }),
  user_kubectl: flag({
    scope: 'server',
    default: true,
    description: 'Whether the login user of a server can use kubectl there without sudo.',
  }),
  k3s_server_location: text({
    scope: 'node',
    k3sKey: 'data-dir',
    default: defaultDataFolder,
    description: 'The k3s data directory. The k3s setting `data-dir` takes precedence if both are set.',
  }),
  systemd_dir: text({
    scope: 'node',
    default: '/etc/systemd/system',
    description: 'The directory for systemd unit files.',
  }),
  ca_dir: text({
    scope: 'node',
    description:
      'A local directory with custom CA certificates and keys for a new cluster, with the file names that k3s documents (`server-ca.crt`, `server-ca.key` …). The path is relative to the inventory. For an existing cluster use `fleet rotate ca --path`.',
    example: './ca',
  }),
  use_external_database: flag({
    scope: 'node',
    default: false,
    description: 'Whether the servers use an external database instead of embedded etcd.',
  }),
  node_ip: words({
    scope: 'node',
    k3sKey: 'node-ip',
    read: joined,
    description:
      "The node's IP addresses; IPv4 and IPv6 are separated by a comma. By default fleet detects the address that reaches the other nodes.",
    example: '10.0.0.11',
  }),
  flannel_iface: text({
    scope: 'node',
    k3sKey: 'flannel-iface',
    description:
      "The network interface for traffic between pods. Default: the interface of the node's address.",
    example: 'eth1',
  }),
  server_group: text({
    scope: 'node',
    setting: false,
    default: 'server',
    description:
      'The group of the servers. If the group `server` is empty, `master` and `node` below `k3s_cluster` are used for servers and agents.',
  }),
  agent_group: text({
    scope: 'node',
    setting: false,
    default: 'agent',
    description: 'The group of the agents.',
  }),
  node_labels: marks({
    scope: 'node',
    setting: false,
    default: [],
    description:
      'Labels of the node, as key=value or as a dict. A host has the labels of all its groups and its own; for the same key, the value closest to the host wins. A label that is removed from the inventory is removed from the node.',
    example: ['disk=ssd', 'node-role.kubernetes.io/worker=true'],
  }),
  node_taints: marks({
    scope: 'node',
    setting: false,
    default: [],
    description:
      'Taints of the node, as key=value:Effect or key:Effect, or as dicts with key, value and effect. Taints of groups and hosts are combined as for node_labels.',
    example: ['dedicated=database:NoSchedule'],
  }),
  api_vip: words({
    scope: 'server',
    read: (values, name) => values.list(name) ?? [],
    description:
      'A virtual IP for the API server: a free address in the subnet of the servers, for kubectl. It fails over to another server when its server stops. IPv4 and IPv6 are separated by a comma. Nodes do not use it, so it can be set and changed at any time.',
    example: '192.168.1.10',
  }),
  charts: dicts({
    scope: 'server',
    setting: false,
    default: [],
    description:
      'Helm charts that k3s installs, in this order. Each has a name, a repository (https:// or oci://), a version, and if needed chart, namespace, values, values_files, wait and timeout. Built-in charts need only a name and their specific settings: see docs/services.md. A chart that is removed from the list is uninstalled, unless it has volumes or custom resources; with `state: absent` it is uninstalled in any case.',
    example: [{ name: 'podinfo', repository: 'https://charts.example.org', version: '6.9.0' }],
  }),
};
