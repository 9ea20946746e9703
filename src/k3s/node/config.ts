import { secretSpans } from '../../core/secrets/secret-places.ts';
import { refuseWith } from '../../engine/step.ts';
import { settingInvalid } from '../inventory/error-codes.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askRelease } from '../node-view/queries.ts';
import { writtenForK3s } from '../node-view/written-settings.ts';
import { withoutSecrets } from '../rules/config-text.ts';
import { configPath } from '../rules/paths.ts';
import { settingDetails } from '../rules/setting-problem.ts';
import { settingProblems } from '../settings/check-settings.ts';
import { ownedFileQueries, planManagedFile } from './owned-file.ts';
import { secretsOfVariables, withoutSecretsOf } from './shown-settings.ts';
import { lostSettingsCheck } from './takeover/lost-settings.ts';

/** config.yaml belongs to the user: fleet writes the inventory's content verbatim, and removes the file only if fleet wrote it. */
export const k3sConfigStep = nodeStep({
  name: 'k3s_config',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation', isAlwaysPlanned: true }, applies: 'config', isDocumented: true },
  onlyFiles: true,
  summary:
    '/etc/rancher/k3s/config.yaml contains server_config_yaml or agent_config_yaml. Only root can read a new file, or one with a secret. If neither is set, a file that fleet wrote earlier is removed, and any other one stays.',
  does: 'write config.yaml',
  look: (node) => ({
    ...ownedFileQueries(configPath, node),
    wanted: askRelease(node),
  }),
  plan(observed, node, host) {
    const { role, configText } = node;
    const problem = settingProblems(writtenForK3s(node), observed.wanted).find(({ isFatal }) => isFatal);
    if (problem !== undefined) return refuseWith(settingInvalid(settingDetails(problem)));
    const variable = `${role}_config_yaml`;
    const text = configText ?? '';
    const hasSecrets =
      withoutSecrets(text) !== text ||
      secretSpans(text).length + secretsOfVariables(host, variable).length > 0;
    const plan = planManagedFile(observed, { path: configPath, text, variable, keepsAccess: !hasSecrets });
    if (plan.verdict !== 'change') return plan;
    return {
      ...plan,
      impact: observed.inUse.state === 'absent' ? undefined : [lostSettingsCheck(host, 'config')],
      shortDiff: plan.shortDiff?.map((diff) => withoutSecretsOf(host, variable, diff)),
    };
  },
});
