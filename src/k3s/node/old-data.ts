import type { DeclaredProblem } from '../../core/declare-error.ts';
import { lines } from '../../core/shell.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import { type OldData, oldData, recordOldData } from '../facts/old-data.ts';
import { askConfigFiles, dataDirOf, desiredSettings, installedSettings } from '../node-view/host-settings.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askInstallation } from '../node-view/queries.ts';
import type { SettingSources } from '../rules/effective-setting.ts';
import { dataDirectoryLeft, oldDataDirectory } from './error-codes.ts';
import { unmanagedVariables } from './install-environment.ts';

/** Comes before the settings change: afterwards nothing on the host names the directory. */
export const k3sOldDataStep = nodeStep({
  name: 'k3s_old_data',
  nodeEffect: 'live',
  k3s: { prepares: true },
  onlyFiles: true,
  summary:
    'If an agent gets another data directory, the old one is recorded, so that fleet can name it and a reset removes it.',
  does: 'record the old data directory',
  look: (node) => ({
    old: ask(oldData(node.settings.k3sServerLocation)),
    there: askStable(askInstallation(node).fact),
    ...askConfigFiles(askStable),
  }),
  plan(observed, node) {
    const { host, role } = node;
    const { old, there } = observed;
    const directory = dataDirOf(installedSettings(there, observed));
    // An unmanaged config file or variable keeps its effect.
    const desired = desiredSettings(node, observed, there);
    const next = dataDirOf({ ...desired, env: new Map([...unmanagedVariables(there), ...desired.env]) });
    if (role !== 'agent' || there.args === undefined || directory === next)
      return unchanged('the data directory stays');
    // The new one is left behind if the change is rolled back.
    const missing = [directory, next].filter((one) => !old.recorded.includes(one));
    if (missing.length === 0) return unchanged(`${directory} is recorded`);
    return change(
      `the data directory changes from ${directory} to ${next}`,
      [
        {
          kind: 'run',
          what: `record ${directory}`,
          danger: 'none',
          script: lines(...missing.map(recordOldData)),
        },
      ],
      {
        warning: dataDirectoryLeft({ host, directory }),
        after: { old: { ...old, recorded: [...old.recorded, ...missing] } },
      },
    );
  },
});

/** None unless k3s runs with the new directory, because the advice deletes the old one. */
export function oldDataWarnings(
  { host, role, settings }: K3sNodeView,
  old: OldData | undefined,
  installed: SettingSources | undefined,
  service: InUse | undefined,
): readonly DeclaredProblem[] {
  const hasMoved = installed !== undefined && dataDirOf(installed) === settings.k3sServerLocation;
  if (role !== 'agent' || !hasMoved || service?.state !== 'active' || service.newerThanStart.length > 0)
    return [];
  return (old?.left ?? []).map((directory) => oldDataDirectory({ host, directory }));
}
