import { basename } from 'node:path/posix';
import { quote } from '../../core/shell.ts';
import { overrideNotice, overridesOf } from '../node/overrides.ts';
import { installedUnit } from '../node-view/effective-unit.ts';
import { binaryPath } from '../rules/paths.ts';
import { configQueries } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, warning } from './finding.ts';

const binaryPathCheck = defineCheck({
  name: 'binary-path',
  seen: 'The service starts k3s from another directory, and /usr/local/bin/k3s is missing.',
  why: 'fleet uses /usr/local/bin/k3s to query the API, to save snapshots and to roll back.',
  fix: 'Copy the binary to /usr/local/bin/k3s with `cp -p`, and run `fleet up`. The old binary and its scripts can be deleted afterwards.',
  onRunningNode: 'error',
  queries: configQueries,
  judge({ host, installation, installed }) {
    const command = installation && installedUnit(installation);
    if (command === undefined || installed !== undefined) return [];
    const { program, commandPath } = command;
    if (program === binaryPath || !basename(program).startsWith('k3s')) return [];
    const evidence = `${commandPath} starts ${program}, but fleet manages k3s at ${binaryPath}`;
    const fix = `Copy it on the host: cp -p ${quote(program)} ${binaryPath}. Then fleet up installs a unit for that path and restarts k3s.`;
    return [error(host, evidence, fix)];
  },
});

/** An error if `fleet up` would restart k3s for a change that cannot take effect, or would itself activate the override. */
export const overrideCheck = defineCheck({
  name: 'override',
  seen: 'A systemd drop-in, another unit, an environment file or a file in config.yaml.d overrides the inventory. An error if it would undo a change of flags, variables or version, or if it is a drop-in beside the unit that k3s has not started with yet. Files in config.yaml.d are always a warning.',
  why: 'k3s runs with the settings of that file, whatever fleet writes.',
  fix: 'Move the settings that you need to the inventory, and remove them from the file. fleet does not edit it.',
  onRunningNode: 'error',
  queries: configQueries,
  judge({ host, node, installation, parts = [], service, installed, release }) {
    const overrides = installation === undefined ? [] : overridesOf(node, installation, parts);
    if (overrides.length === 0) return [];
    const changesVersion = release !== undefined && installed?.text !== release.text;
    const blocks = overrides.some(
      ({ of, path, undoesChange }) =>
        undoesChange ||
        (of === 'binary' && changesVersion) ||
        (of !== 'config' && service?.newerThanStart.includes(path)),
    );
    const { message, fix } = overrideNotice(overrides);
    return [(blocks ? error : warning)(host, message, fix)];
  },
});

/** A service that does not run with the binary or the settings that fleet manages. */
export const serviceChecks = [binaryPathCheck, overrideCheck];
