import { basename } from 'node:path';
import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { askControl, askEach } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { type LocalManifests, localManifests } from '../manifests/facts/local-manifests.ts';
import { parseManifest } from '../manifests/rules/manifest-objects.ts';
import { k3sNode } from '../node/node.ts';
import { askRelease } from '../node/queries.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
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

const guide = 'https://kubernetes.io/docs/reference/using-api/deprecation-guide/';

/**
 * A manifest that cannot be applied is an error. A request of a client is only a warning: it may have been a single
 * kubectl command days ago.
 */
export const k3sRemovedApisStep = defineStep<typeof args, Observed>({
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
          `${basename(path)}: ${kind} ${name} is ${apiVersion}, removed in v1.${api.removedIn} (${instead(api.replacement)})`,
        ];
      }),
    );
    if (broken.length > 0) {
      const because = `extra_manifests contain objects that ${minor} does not serve: ${broken.join('; ')}`;
      const fix = `Correct them (see ${guide}), or ignore them with --allow-removed-apis.`;
      return allow === true
        ? unchangedBut('removed APIs are allowed', { code: 'REMOVED_API', message: because, fix })
        : refuse(because, fix, 'REMOVED_API');
    }
    const requested = removedApiRequests(requests, wanted);
    if (requested.length === 0)
      return unchanged(`no client is known to request an API that ${minor} does not serve`);
    return unchangedBut(`clients request APIs that ${minor} does not serve`, {
      code: 'REMOVED_API',
      message: `${minor} does not serve APIs that clients have requested since the servers started: ${requested.join('; ')}`,
      fix: `Find and update these clients before the upgrade: their requests will fail. See ${guide} and docs/upgrades.md#removed-kubernetes-apis.`,
    });
  },
});

function removedApiRequests(requests: Observed['requests'], desired: K3sVersion): readonly string[] {
  const servers = new Map<string, string[]>();
  for (const [server, requested = []] of requests) {
    for (const { group, version, resource, removedIn } of requested) {
      if (removedIn > desired.minor) continue;
      const text = `${group}/${version} ${resource}, removed in v1.${removedIn} (${instead(replacementOf(group, version, resource))})`;
      servers.set(text, [...(servers.get(text) ?? []), server]);
    }
  }
  return [...servers].map(([text, names]) => `${text}, requested from ${[...new Set(names)].join(', ')}`);
}

function instead(replacement: string | undefined): string {
  return replacement === undefined ? 'no replacement' : `now ${replacement}`;
}
