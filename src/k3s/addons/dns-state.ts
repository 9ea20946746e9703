import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { apiGet } from '../facts/api-get.ts';
import { lastError } from '../facts/last-error.ts';
import { kubeconfigPath } from '../rules/paths.ts';
import { addonProblems } from './addon-health.ts';
import { type AddonPod, listWorkloads, parseWorkloads } from './addon-pods.ts';

/** The CoreDNS that k3s deploys. `off`: the user has turned it off. `pending`: it should run, and does not. */
export type DnsState =
  | { readonly kind: 'running' }
  | { readonly kind: 'off'; readonly because: string }
  | { readonly kind: 'pending'; readonly because: string; readonly pod?: AddonPod };

/** @param folder `server` in the k3s data directory */
export function dnsState(folder: string): Fact<DnsState> {
  return {
    key: `k3s:dns:${folder}`,
    sh: sh`folder=${folder}
[ -e ${kubeconfigPath} ] || { echo 'k3s has not started yet' >&2; exit 1; }
case $(${apiGet(folder, '/apis/apps/v1/namespaces/kube-system/deployments/coredns')}) in
  *'"availableReplicas":'[1-9]*) echo running; exit 0 ;;
esac
[ -e "$folder/manifests/coredns.yaml" ] && [ ! -e "$folder/manifests/coredns.yaml.skip" ] || { echo off; exit 0; }
${listWorkloads}`,
    parse: (answer): DnsState => {
      const { stdout, code } = answer;
      if (stdout.startsWith('running')) return { kind: 'running' };
      if (stdout.startsWith('off')) return dnsDisabled;
      if (code !== 0) return { kind: 'pending', because: `the API does not answer: ${lastError(answer)}` };
      const workloads = { ...parseWorkloads(stdout), enabled: ['coredns'] };
      const { desired = 1, available = 0 } = workloads.deployments.get('coredns') ?? {};
      if (available > 0) return { kind: 'running' };
      if (desired === 0) return { kind: 'off', because: 'CoreDNS is scaled to 0' };
      const { because = 'it has no running pod', pod } =
        addonProblems(workloads, false).find(({ addon }) => addon === 'coredns') ?? {};
      return { kind: 'pending', because, pod };
    },
    volatile: true,
    overlaps: true,
  };
}

export const dnsDisabled = { kind: 'off', because: 'CoreDNS is disabled' } as const satisfies DnsState;
