import { sh } from '../../core/shell.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import { ApiFailure } from '../../kubernetes/api-failure.ts';
import { noKubeconfig } from '../../kubernetes/relay-script.ts';
import { addonProblems } from './addon-health.ts';
import { type AddonPod, listDeployments, readWorkloads } from './addon-pods.ts';

/** The CoreDNS that k3s deploys. `off`: the user has turned it off. `pending`: it should run, and does not. */
export type DnsState =
  | { readonly kind: 'running' }
  | { readonly kind: 'off'; readonly because: string }
  | { readonly kind: 'pending'; readonly because: string; readonly pod?: AddonPod };

/** @param folder `server` in the k3s data directory */
export function dnsState(folder: string): ApiFact<DnsState> {
  return {
    key: `k3s:dns:${folder}`,
    read: async (api, onHost): Promise<DnsState> => {
      const found = await listDeployments(api, 'metadata.name=coredns').catch((error: unknown) => {
        // The disk tells without the API whether CoreDNS is disabled, but only after the first start.
        if (error instanceof ApiFailure && error.relay?.code !== noKubeconfig) return error;
        throw error;
      });
      if (!(found instanceof ApiFailure) && found.some(([, { available }]) => available > 0))
        return { kind: 'running' };
      if (!(await onHost(hasManifest(`${folder}/manifests/coredns.yaml`)))) return dnsDisabled;
      if (found instanceof ApiFailure) throw found;
      const workloads = await readWorkloads(api);
      const { desired = 1, available = 0 } = workloads.deployments.get('coredns') ?? {};
      if (available > 0) return { kind: 'running' };
      if (desired === 0) return { kind: 'off', because: 'CoreDNS is scaled to 0' };
      const problems = addonProblems({ kind: 'seen', enabled: ['coredns'], ...workloads }, false);
      const { because = 'it has no running pod', pod } =
        problems.find(({ addon }) => addon === 'coredns') ?? {};
      return { kind: 'pending', because, pod };
    },
    unavailable: ({ message }) => ({ kind: 'pending', because: `the API does not answer: ${message}` }),
    volatile: true,
  };
}

function hasManifest(path: string): Fact<boolean> {
  return {
    key: `k3s:has-manifest:${path}`,
    sh: sh`[ -e ${path} ] && [ ! -e ${`${path}.skip`} ]`,
    parse: ({ code }) => code === 0,
    volatile: true,
  };
}

export const dnsDisabled = { kind: 'off', because: 'CoreDNS is disabled' } as const satisfies DnsState;
