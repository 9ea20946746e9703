import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';

/** Name resolution that works for the host, but leads k3s or its pods to the loopback interface. */
export function dnsFindings(host: PreflightHost): readonly Found[] {
  return [...loopbackServers(host), ...unusableResolvers(host)];
}

/** Debian and cloud-init write the host's own names to /etc/hosts with 127.0.1.1, and clones keep the names of their source. */
function loopbackServers({ host, reached, setup, listeners, api }: PreflightHost): readonly Found[] {
  if (setup === undefined) return [];
  const { names, port } = setup.joinsThrough;
  const hasLocalBalancer =
    api?.state === 'open' || listeners.some((one) => one.protocol === 'tcp' && one.port === port);
  if (hasLocalBalancer) return [];
  return [...new Set(names)]
    .filter((name) => reached?.ways?.get(`name ${name}`) === 'loopback')
    .map((name) =>
      error(
        'name',
        host,
        `it resolves ${name} to ${reached?.heard?.get(name)}, its own loopback address, and would try to join the cluster there`,
        `Remove ${name} from that line of /etc/hosts on ${host}, or use an IP address in the inventory (api_endpoint, ansible_host).`,
      ),
    );
}

/** Docker's own resolver, which users of a container cannot change. */
const dockerResolver = '127.0.0.11';

/** Source: `isValidNameserver` in pkg/agent/config of k3s, which accepts the resolver at the metadata address of clouds. */
function isUnusable(address: string): boolean {
  return (
    address !== '169.254.169.254' && /^(?:127\.|169\.254\.|0\.0\.0\.0$|::1?$|fe[89ab].:)|%/i.test(address)
  );
}

/**
 * k3s rejects a resolv.conf with any loopback or link-local DNS server. Source: `locateOrGenerateResolvConf` in pkg/agent/config of k3s.
 */
function unusableResolvers({ host, facts, setup, resolvedUpstreams = [] }: PreflightHost): readonly Found[] {
  const unusable = facts.nameServers.filter(
    (address) => isUnusable(address) && !(address === dockerResolver && facts.container !== ''),
  );
  if (setup === undefined || unusable.length === 0) return [];
  if (resolvedUpstreams.length > 0 && !resolvedUpstreams.some(isUnusable)) return [];
  const { desired } = setup;
  if (effectiveSetting('resolv-conf', desired) !== undefined) return [];
  if (componentFlags('kubelet-arg', desired).has('resolv-conf')) return [];
  const named = [...new Set([...unusable, ...resolvedUpstreams.filter(isUnusable)])];
  return [
    warning(
      'dns',
      host,
      `pods cannot reach its DNS server ${named.join(', ')} (loopback or link-local), so k3s gives them 8.8.8.8 instead`,
      'Write "nameserver ADDRESS", with a DNS server that pods can reach, to a file on the host, and set resolv-conf to that file in server_config_yaml and agent_config_yaml.',
    ),
  ];
}
