import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { HostView, ShortDiff } from '../../engine/step.ts';
import { isWritten } from '../facts/written-files.ts';
import { hiddenDiff, type OwnedFileObserved, ownedFileQueries, planManagedFile } from '../node/owned-file.ts';
import { changedSecret, withoutSecretsOf } from '../node/shown-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { meansTheSame } from '../rules/config-text.ts';
import { registriesPath } from '../rules/paths.ts';
import { withMirrors } from './rules/embedded-registry.ts';
import { publicRegistries } from './rules/registries-summary.ts';

const variable = 'registries_config_yaml';

/** @see https://docs.k3s.io/installation/private-registry */
export const k3sRegistriesStep = nodeStep<OwnedFileObserved>({
  name: 'k3s_registries',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation', isAlwaysPlanned: true }, isDocumented: true },
  onlyFiles: true,
  summary:
    '/etc/rancher/k3s/registries.yaml contains registries_config_yaml and, with embedded_registry, a mirror entry for all registries if there is none. Only root can read it. If neither is set, a file that fleet wrote earlier is removed, and any other one stays.',
  does: 'write registries.yaml',
  look: (node) => ownedFileQueries(registriesPath, node),
  plan(observed, node, host) {
    const text = desiredText(node);
    const plan = planManagedFile(observed, { path: registriesPath, text, variable });
    if (plan.verdict !== 'change' || plan.diff === undefined) return plan;
    const isRemoved = plan.diff.some(({ after }) => after === undefined);
    return {
      ...plan,
      dangers: registriesAtRisk(node, observed),
      shortDiff: isRemoved ? [] : registriesDiff(host, observed.content.text, text ?? ''),
      diff: [hiddenDiff(registriesPath, isRemoved)],
    };
  },
});

const unmanagedReplaced: KnownDanger = {
  kind: 'removes',
  subject: dangerSubject('path', registriesPath),
  what: `replace the unmanaged ${registriesPath} (to keep its settings, copy them to ${variable})`,
};

function desiredText({ settings }: K3sNodeView): string | undefined {
  const { registriesConfigYaml, embeddedRegistry } = settings;
  return embeddedRegistry ? withMirrors(registriesConfigYaml) : registriesConfigYaml;
}

/** The loss of a file that fleet has not written, if the inventory replaces it. */
export function registriesAtRisk(
  node: K3sNodeView,
  { content: { text, sha256 }, written }: Pick<OwnedFileObserved, 'content' | 'written'>,
): readonly KnownDanger[] {
  const desired = desiredText(node) ?? '';
  if (text === undefined || desired.trim() === '' || isWritten(written, registriesPath, sha256)) return [];
  return meansTheSame(text, desired) ? [] : [unmanagedReplaced];
}

/** The mirrors and TLS settings that change. Credentials are only named. */
function registriesDiff(host: HostView, before: string | undefined, after: string): readonly ShortDiff[] {
  if (before !== undefined && meansTheSame(before, after)) return [];
  const diff: ShortDiff = {
    subject: 'registries',
    syntax: 'yaml',
    before: before && publicRegistries(before),
    after: publicRegistries(after),
  };
  if (diff.before === diff.after) return [changedSecret(diff.subject, 'credentials')];
  // If a mirror is a secret, so is the one that it replaces.
  const isPublic = withoutSecretsOf(host, variable, diff).after === diff.after;
  return [isPublic ? diff : changedSecret(diff.subject, variable)];
}
