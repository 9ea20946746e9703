import { basename } from 'node:path';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { askControl, askEach } from '../../engine/fact.ts';
import { type Plan, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { type LocalManifests, localManifests } from '../manifests/facts/local-manifests.ts';
import { parseManifest } from '../manifests/rules/manifest-objects.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { askRelease } from '../node-view/queries.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
import { type RemovedApiRequest, removedApiInManifests, removedApiRequested } from './error-codes.ts';
import { type DeprecatedRequest, deprecatedRequests } from './facts/deprecated-apis.ts';
import { removedFor, replacementOf } from './rules/removed-apis.ts';

const args = argumentsOf([], {
  allow: flag('Whether manifests that the target version cannot apply are only reported. Default: false.'),
});

interface Observed {
  readonly wanted: K3sVersion;
  readonly local: LocalManifests;
  /** By server; `undefined` for an unreachable server. */
  readonly requests: ReadonlyMap<string, readonly DeprecatedRequest[] | undefined>;
}

/**
 * A manifest that cannot be applied is an error. A request of a client is only a warning: it may have been a single
 * kubectl command days ago.
 */
export const k3sRemovedApisStep = k3sStep<typeof args, Observed>({
  name: 'k3s_removed_apis',
  summary:
    'No manifest in extra_manifests uses a Kubernetes API that the target version has removed. Warns about removed APIs that clients of the cluster still request. Changes nothing.',
  readsOnly: true,
  args,
  examples: ['- k3s_removed_apis:\n  run_once: true\n'],
  look(_args, host) {
    const node = k3sNode(host);
    const literal = parseVersion(node.settings.k3sVersion);
    return {
      wanted: askRelease(node),
      local: askControl(localManifests(node.settings.extraManifests, host)),
      requests: askEach(node.servers, deprecatedRequests(literal && `v${literal.major}.${literal.minor}`)),
    };
  },
  plan({ wanted, local, requests }, { allow }): Plan<Observed> {
    const minor = `v${wanted.major}.${wanted.minor}`;
    const broken = local.flatMap(({ path, content }) =>
      parseManifest(content).objects.flatMap(({ apiVersion, kind, name }) => {
        const api = removedFor(apiVersion, kind, wanted);
        if (api === undefined) return [];
        return [
          {
            file: basename(path),
            kind,
            name,
            apiVersion,
            removedIn: api.removedIn,
            replacement: api.replacement,
          },
        ];
      }),
    );
    if (broken.length > 0) {
      const problem = removedApiInManifests({ minor, objects: broken });
      return allow === true ? unchangedBut('removed APIs are allowed', problem) : refuseWith(problem);
    }
    const requested = removedApiRequests(requests, wanted);
    if (requested.length === 0)
      return unchanged(`no client is known to request an API that ${minor} does not serve`);
    return unchangedBut(
      `clients request APIs that ${minor} does not serve`,
      removedApiRequested({ minor, requests: requested }),
    );
  },
});

function removedApiRequests(
  requests: Observed['requests'],
  desired: K3sVersion,
): readonly RemovedApiRequest[] {
  const byApi = new Map<string, RemovedApiRequest>();
  for (const [server, requested = []] of requests) {
    for (const { group, version, resource, removedIn } of requested) {
      if (removedIn > desired.minor) continue;
      const apiVersion = `${group}/${version}`;
      const key = `${apiVersion} ${resource} ${removedIn}`;
      const servers = [...new Set([...(byApi.get(key)?.servers ?? []), server])];
      const replacement = replacementOf(group, version, resource);
      byApi.set(key, { apiVersion, resource, removedIn, replacement, servers });
    }
  }
  return [...byApi.values()];
}
