import { missingArgument } from '../../ansible/steps/error-codes.ts';
import { declareError } from '../../core/declare-error.ts';
import { flagNeedsAll, flagTimeMalformed } from '../../core/error-codes.ts';
import { fileUnwritable } from '../../engine/actions/error-codes.ts';
import { hostUnknown } from '../../engine/hosts/error-codes.ts';
import { invalidServerCount, inventoryNotOfTry } from '../../try/error-codes.ts';
import { flagUnknown, subcommandUnknown } from '../error-codes.ts';

export const airgapFlagNeedsInventory = flagNeedsAll.variant({
  message: ({ flag }: { flag: string }) => `${flag} applies only to fleet airgap pull with -i`,
  fix: 'Leave it out, or write for example fleet airgap pull -i inventory.yml.',
  example: { flag: '--limit' },
});

export const jobsMalformed = flagTimeMalformed.variant({
  message: '--jobs takes a whole number from 1',
  fix: 'Write for example --jobs 4.',
});

export const archiveNotNamed = flagTimeMalformed.variant({
  message: 'unpack needs an archive from fleet airgap pack',
  fix: 'Write for example fleet airgap unpack k3s.tar.',
});

export const shellUnknown = declareError('UNKNOWN_SHELL', {
  explanation: '`fleet completion` has no script for this shell.',
  message: ({ shell }: { shell: string; shells: readonly string[] }) =>
    `there is no completion for ${JSON.stringify(shell)}`,
  fix: ({ shells }) => `Choose one of ${shells.join(', ')}.`,
  example: { shell: 'tcsh', shells: ['bash', 'zsh', 'fish', 'powershell'] },
});

export const nothingToExplain = declareError('VARIABLE_UNKNOWN', {
  explanation:
    '`fleet explain` knows no variable, preflight check or error code of this name. Without a name, it lists all variables.',
  message: ({ name }: { name: string; isCommand: boolean; near: string | undefined }) =>
    `${JSON.stringify(name)} is not a fleet setting, check or error code`,
  fix: ({ name, isCommand, near }) => {
    if (isCommand) return `Did you mean \`fleet help ${name}\`?`;
    return near === undefined
      ? 'See `fleet explain` for all variables, and `fleet doc` for steps.'
      : `Did you mean \`fleet explain ${near}\`?`;
  },
  example: { name: 'api_endpont', isCommand: false, near: 'api_endpoint' },
});

export const inventoryFileExists = inventoryNotOfTry.variant({
  message: ({ path }: { path: string }) => `${path} already exists`,
  fix: 'Choose another name with --out, or overwrite it with --force.',
  example: { path: 'inventory.yml' },
});

export const pipelineFileExists = inventoryNotOfTry.variant({
  message: ({ path }: { path: string }) => `${path} already exists`,
  fix: 'Leave out --out to print the pipeline, and compare the two, or overwrite the file with --force.',
  example: { path: '.gitlab-ci.yml' },
});

export const inventoryFlagWithCi = flagNeedsAll.variant({
  message: ({ flag }: { flag: string }) => `${flag} describes an inventory and cannot be combined with --ci`,
  fix: 'Run `fleet init` once for the inventory and once for the pipeline.',
  example: { flag: '--server' },
});

export const serversNotNamed = missingArgument.variant({
  message: 'fleet init needs at least one --server, and there is no terminal to ask on',
  fix: 'Write: fleet init --server debian@10.0.0.1 --agent debian@10.0.0.2',
});

export const tokenFlagsConflict = flagNeedsAll.variant({
  message: ({ flag }: { flag: '--token' | '--token-from-env' }) =>
    `--no-token cannot be combined with ${flag}`,
  fix: 'Leave one of them out.',
  example: { flag: '--token' },
});

export const initServerCount = invalidServerCount.variant({
  message: ({ reason }: { reason: string }) => reason,
  fix: 'Name one, three or five servers; make the others agents.',
  example: { reason: '2 servers survive no more failures than 1' },
});

export const machineNamedTwice = declareError('DUPLICATE_ADDRESS', {
  explanation: '`fleet init` was given the same host and port more than once.',
  message: ({ host }: { host: string }) => `${host} is named twice`,
  fix: 'A machine is a server or an agent; a server runs workloads too.',
  example: { host: '192.0.2.10' },
});

export const shownHostUnknown = hostUnknown.variant({
  message: ({ name }: { name: string; near: string | undefined }) =>
    `${JSON.stringify(name)} is not in the inventory`,
  fix: ({ near }) => (near === undefined ? 'See `fleet inventory --graph`.' : `Did you mean ${near}?`),
  example: { name: 'sever1', near: 'server1' },
});

export const licensesMissing = declareError('LICENSES_MISSING', {
  explanation: 'This copy of fleet lacks the licence texts or the bill of materials, which the build writes.',
  message: ({ path }: { path: string }) => `the licence file ${path} does not exist`,
  fix: 'In a clone, run: npm run build. Otherwise install fleet again.',
  example: { path: '/home/ops/fleet/dist/LICENSES.txt' },
});

export const pageUnwritable = fileUnwritable.variant({
  message: ({ path, reason }: { path: string; reason: string }) => `cannot write ${path}: ${reason}`,
  fix: 'Name another file with --out.',
  example: { path: '/var/www/run.html', reason: 'permission denied' },
});

export const pathNeedsCaRotation = flagNeedsAll.variant({
  message: '--path is only for fleet rotate ca',
  fix: 'Leave it out, or run fleet rotate ca.',
});

export const nothingToRun = missingArgument.variant({
  message: 'fleet run needs a command',
  fix: 'Write it after --: `fleet run server -- uptime`.',
});

export const actionOfAllClusters = flagUnknown.variant({
  message: ({ command }: { command: string }) => `fleet ${command} has no flag --all`,
  fix: 'Name one inventory with -i, and its cluster with --cluster if it has several.',
  example: { command: 'snapshot restore' },
});

export const backupTargetMissing = missingArgument.variant({
  message: 'fleet backup save needs --to',
  fix: 'Name a directory of this machine that is not on a disk of the cluster: --to /backup',
});

export const backupPathMissing = missingArgument.variant({
  message: 'no backup was named',
  fix: 'Name the directory that fleet backup save --to has got, or a backup in it.',
});

export const snapshotArgumentMissing = missingArgument.variant({
  message: 'no snapshot was named',
  fix: 'Name one: fleet snapshot ls lists them.',
});

export const pageNeedsAll = flagNeedsAll.variant({
  message: '--out writes a page of all clusters and cannot be used for a single cluster',
  fix: 'Add --all, or remove --out.',
});

export const trySubcommandUnknown = subcommandUnknown.variant({
  message: ({ name }: { name: string }) => `fleet try cannot ${JSON.stringify(name)}`,
  fix: 'Run `fleet try` to create a cluster, or `fleet try down` to remove it.',
  example: { name: 'stop' },
});

export const workerFlagsInvalid = declareError('WORKER_FLAGS', {
  explanation: '`fleet worker` was started without a queue, or with a flag that prompts for a password.',
  message: 'fleet worker needs a queue, and cannot ask for passwords',
  fix: 'Set FLEET_QUEUE=redis://HOST, and use keys and --vault-password-file instead of -k, -K and -J.',
});
