import { hasTemplate } from '../../ansible/jinja/template-text.ts';
import { isDict } from '../../core/dict.ts';
import type { FleetError } from '../../core/errors.ts';
import type { PathKey } from '../../core/object-path.ts';
import { ifReadable } from '../../core/or-else.ts';
import { splitLine } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import type { Role } from '../rules/paths.ts';
import { type SettingProblem, settingDetails } from '../rules/setting-problem.ts';
import { assumedRelease } from '../rules/supported-releases.ts';
import { settingProblems } from '../settings/check-settings.ts';
import { unescapedFromUnit } from '../systemd/command-line.ts';
import { entryPosition } from './entry-position.ts';
import { firstErrors } from './entry-problems.ts';
import { settingInVariableInvalid } from './error-codes.ts';
import { positionInValue } from './position-in-value.ts';
import type { SharedFindings } from './shared-findings.ts';
import { startupFileErrors } from './startup-files.ts';
import { variableName, variableProblem } from './variable-problem.ts';
import { settingOf } from './variables.ts';

/** Reports what k3s would refuse, ignore or misread in the settings of a node, with the source position. */
export function checkK3sSettings(host: Host, role: Role, findings: SharedFindings): void {
  findings.reportAll('error', startupFileErrors(host, role));
  const release = assumedRelease(ifReadable(() => settingOf(host, 'k3s_version')) ?? '');
  const args = ifReadable(() => new SettingValues(host).args(`extra_${role}_args`)) ?? '';
  const words = splitLine(args, 'sh')?.words ?? [];
  const config = ifReadable(() => settingOf(host, `${role}_config_yaml`));
  const registries = ifReadable(() => settingOf(host, 'registries_config_yaml'));
  const places = {
    args: { name: `extra_${role}_args`, text: args, offsetOf: (index: number) => words[index]?.at ?? 0 },
    config: { name: `${role}_config_yaml`, text: config ?? '', offsetOf: (index: number) => index },
    registries: {
      name: 'registries_config_yaml',
      text: registries ?? '',
      offsetOf: (index: number) => index,
    },
  };
  const problems = settingProblems(
    {
      role,
      args: words.map(({ text }) => unescapedFromUnit(text)),
      config,
      registries,
    },
    release.version,
    release.name,
  );
  // A channel is resolved only during a run, where the step `k3s_release` checks the setting.
  const known = problems.filter(
    ({ dependsOnRelease, dependsOnMinor }) =>
      (dependsOnRelease !== true || release.isExact) && (dependsOnMinor !== true || release.hasMinor),
  );
  for (const [source, { name, text, offsetOf }] of Object.entries(places)) {
    const errorOf = (found: SettingProblem): FleetError => {
      const start = offsetOf(found.at.index);
      const offset = Math.max(start, text.indexOf(found.entry ?? '', start));
      const keys = keysOf(found, host.vars.raw(name), offset);
      const where =
        positionInValue(host, name, text, offset) ?? entryPosition(host, name, { keys, text: found.entry });
      const problem = settingInVariableInvalid({
        ...settingDetails(found),
        variable: variableName(host, name),
      });
      return variableProblem(host, name, { ...problem, where });
    };
    for (const severity of ['error', 'warning'] as const) {
      const invalid = known.filter(
        ({ at, isFatal }) => at.in === source && isFatal === (severity === 'error'),
      );
      for (const [index, error] of firstErrors(invalid, errorOf).entries())
        findings.report(severity, error, `${invalid[index]?.setting} ${invalid[index]?.fix}`);
    }
  }
}

/** The keys that lead to a setting in a variable that is a dict or a list. @param offset in the text that is made of the variable */
function keysOf({ name, entry, at }: SettingProblem, written: unknown, offset: number): readonly PathKey[] {
  if (at.in === 'config' && isDict(written)) {
    const value = written[name];
    return Array.isArray(value) ? [name, value.findIndex((item) => String(item) === entry)] : [name];
  }
  if (at.in !== 'args' || !Array.isArray(written) || hasTemplate(written)) return [];
  let end = 0;
  return [
    written.findIndex((item) => {
      end += String(item).length + 1;
      return end > offset;
    }),
  ];
}
