import { basename } from 'node:path/posix';
import { quote } from '../../core/shell.ts';
import { overrideNotice } from '../node/overrides.ts';
import { binaryPath } from '../rules/paths.ts';
import { error, type Found, type PreflightHost, warning } from './finding.ts';

/** Reports a service that does not run with the binary or the settings that fleet manages. */
export function serviceFindings(host: PreflightHost): readonly Found[] {
  return [...binaryElsewhere(host), ...overrideFindings(host)];
}

/** Without the binary at its usual path, fleet could query no API, save no snapshot and not roll back. */
function binaryElsewhere({ host, command, installed }: PreflightHost): readonly Found[] {
  if (command === undefined || installed !== undefined) return [];
  const { program, commandPath } = command;
  if (program === binaryPath || !basename(program).startsWith('k3s')) return [];
  return [
    error(
      'binary-path',
      host,
      `${commandPath} starts ${program}, but fleet manages k3s at ${binaryPath}`,
      `Copy it on the host: cp -p ${quote(program)} ${binaryPath}. Then fleet up installs a unit for that path and restarts k3s.`,
    ),
  ];
}

/** An error if `fleet up` would restart k3s for a change that cannot take effect, or would itself activate the override. */
function overrideFindings({
  host,
  overrides = [],
  service,
  installed,
  release,
}: PreflightHost): readonly Found[] {
  if (overrides.length === 0) return [];
  const changesVersion = release !== undefined && installed?.text !== release.text;
  const blocks = overrides.some(
    ({ of, path, undoesChange }) =>
      undoesChange ||
      (of === 'binary' && changesVersion) ||
      (of !== 'config' && service?.newerThanStart.includes(path)),
  );
  const { message, fix } = overrideNotice(overrides);
  return [(blocks ? error : warning)('override', host, message, fix)];
}
