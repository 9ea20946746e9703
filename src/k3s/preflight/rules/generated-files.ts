import { kubeconfigPath, kubeletFolder, type Role } from '../../rules/paths.ts';

/** Relative to the data directory. Source: `CreateRuntimeCertFiles` in pkg/daemons/control/deps and `get` in pkg/agent/config of k3s. */
const onEveryNode: readonly RegExp[] = [
  /^data\//,
  /^agent\/(?:client-(?:ca|kubelet|kube-proxy|k3s-controller)|server-ca|serving-kubelet)\.(?:crt|key)$/,
  /^agent\/(?:kubelet|kubeproxy|k3scontroller)\.kubeconfig$/,
  /^agent\/etc\/kubelet\.conf\.d(?:\/|$)/,
];

const onServers: readonly RegExp[] = [
  /^server\/(?:token|node-token|agent-token)$/,
  /^server\/tls\/(?:(?:client|server|request-header)-ca(?:\.nochain)?|service(?:\.current)?|serving-kube(?:let|-apiserver))\.(?:crt|key)$/,
  /^server\/tls\/client-(?:admin|auth-proxy|controller|k3s-cloud-controller|k3s-controller|kube-apiserver|kube-proxy|kubelet|scheduler|supervisor)\.(?:crt|key)$/,
  /^server\/tls\/etcd\/(?:client|peer-ca|peer-server-client|server-ca|server-client)\.(?:crt|key)$/,
  /^server\/tls\/(kube-scheduler|kube-controller-manager)\/\1\.(?:crt|key)$/,
  /^server\/cred\/(?:(?:admin|api-server|cloud-controller|controller|scheduler|supervisor)\.kubeconfig|passwd|encryption-config\.json)$/,
  /^server\/etc\/(?:cloud-config|egress-selector-config)\.yaml$/,
];

/** Whether k3s creates a file or socket itself when it starts. */
export function isGeneratedByK3s(path: string, role: Role, dataDirectory: string): boolean {
  if (/^(?:\/var)?\/run\/k3s\//.test(path) || path.startsWith(`${kubeletFolder}/pki/`)) return true;
  if (role === 'server' && path === kubeconfigPath) return true;
  if (!path.startsWith(`${dataDirectory}/`)) return false;
  const relative = path.slice(dataDirectory.length + 1);
  return [...onEveryNode, ...(role === 'server' ? onServers : [])].some((pattern) => pattern.test(relative));
}
