import { withMirrors } from '../rules/embedded-registry.ts';
import { registriesPath } from '../rules/paths.ts';
import { nodeStep } from './node-step.ts';
import { type OwnedFileObserved, ownedFileQueries, planManagedFile } from './owned-file.ts';

/** @see https://docs.k3s.io/installation/private-registry */
export const k3sRegistriesStep = nodeStep<OwnedFileObserved>({
  name: 'k3s_registries',
  onlyFiles: true,
  summary:
    '/etc/rancher/k3s/registries.yaml contains registries_config_yaml and, with embedded_registry, a mirror entry for all registries if there is none. Only root can read it. If neither is set, a file that fleet wrote earlier is removed, and any other one stays.',
  does: 'write registries.yaml',
  look: (node) => ownedFileQueries(registriesPath, node),
  plan(observed, node) {
    const { registriesConfigYaml, embeddedRegistry } = node.settings;
    const text = embeddedRegistry ? withMirrors(registriesConfigYaml) : registriesConfigYaml;
    const plan = planManagedFile(observed, {
      path: registriesPath,
      text,
      variable: 'registries_config_yaml',
    });
    // The file may contain passwords under any key, so there is no diff.
    if (plan.verdict !== 'change' || plan.diff === undefined) return plan;
    const hidden = '(hidden: it may contain passwords)\n';
    const isRemoved = plan.diff.some(({ after }) => after === undefined);
    return {
      ...plan,
      diff: [
        isRemoved
          ? { subject: registriesPath, before: hidden, after: undefined }
          : { subject: registriesPath, before: undefined, after: hidden },
      ],
    };
  },
});
