import { declareError } from '../../core/declare-error.ts';
import { formatDeadline } from '../../core/duration-text.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { nameList } from '../../core/wording.ts';
import { deletionNotConfirmed } from '../../engine/approval/error-codes.ts';
import { hostUnreachable } from '../../ssh/error-codes.ts';

export const nobodyToConfirm = declareError('NOBODY_TO_ASK', {
  explanation:
    'fleet needs a confirmation or an answer, and has no terminal to ask on, as in CI or behind a pipe.',
  message: ({ command }: { command: string }) =>
    `fleet ${command} needs confirmation, but there is no terminal to ask on`,
  fix: ({ command }) => `Add --yes to act, or run \`fleet ${command} --check\` to see what would change.`,
  library: { fix: 'Set the option confirm to act, or call plan to see what would change.' },
  example: { command: 'up' },
});

export const clusterNameNeeded = nobodyToConfirm.variant({
  /** @param summary what the operation destroys */
  message: ({ summary }: { summary: string; clusterName: string }) =>
    `${summary}, so it needs the name of the cluster`,
  fix: ({ clusterName }) => `Add --yes --confirm ${clusterName}`,
  library: { fix: ({ clusterName }) => `Set the option clusterName to ${JSON.stringify(clusterName)}.` },
  example: { summary: 'fleet reset destroys a cluster', clusterName: 'shop' },
});

const keepData = 'To keep the data, take back the change of the inventory that deletes it.';

export const planDeletesData = deletionNotConfirmed.variant({
  message: ({ data }: { data: readonly string[]; clusterName: string }) =>
    `this plan deletes ${nameList(data)}, so it needs the name of the cluster`,
  fix: ({ clusterName }) => `${keepData} To delete it, add --confirm ${clusterName}`,
  library: {
    fix: ({ clusterName }) =>
      `${keepData} To delete it, set the option clusterName to ${JSON.stringify(clusterName)}.`,
  },
  example: { data: ['the claim shop/data-db-0'], clusterName: 'shop' },
});

export const wrongCluster = declareError('WRONG_CLUSTER', {
  explanation: 'An operation that destroys data was confirmed with another name than that of the cluster.',
  message: ({ clusterName, answer }: { clusterName: string; answer: string }) =>
    `the cluster is called ${JSON.stringify(clusterName)}, not ${JSON.stringify(answer)}`,
  fix: 'Check that this is the right inventory.',
  example: { clusterName: 'shop', answer: 'staging' },
});

export const oldClusterName = declareError('OLD_CLUSTER_NAME', {
  explanation:
    '`--cluster k3s-ansible` has selected a cluster that has a unique name. `k3s-ansible` is the default of cluster_context, so it can fit several clusters.',
  message: ({ clusterName, given }: { clusterName: string; given: string }) =>
    `the cluster is called ${JSON.stringify(clusterName)}; ${JSON.stringify(given)} is accepted too, but may fit other clusters as well`,
  fix: ({ clusterName, given }) => `Write ${clusterName} instead of ${given}.`,
  example: { clusterName: 'shop', given: 'k3s-ansible' },
});

/** An operation that cannot be limited to some hosts. */
export type WholeClusterOperation =
  | { readonly operation: 'remove' | 'restore' | 'backup' }
  | { readonly operation: 'rotate'; readonly reason: string };

function whyNoLimit(whole: WholeClusterOperation, removal: string): string {
  if (whole.operation === 'rotate') return `this needs the whole cluster: ${whole.reason}`;
  if (whole.operation === 'backup') return 'a backup has the whole cluster';
  return whole.operation === 'restore' ? 'a restore or a recovery applies to the whole cluster' : removal;
}

export const limitMeaningless = declareError('LIMIT_MEANINGLESS', {
  explanation:
    'A removal, a backup, a restore, a recovery or a rotation of the token, the CAs or the encryption keys cannot be limited to some hosts.',
  message: (whole: WholeClusterOperation) => whyNoLimit(whole, 'fleet remove does not take --limit'),
  fix: ({ operation }) =>
    ({
      remove: 'Name the hosts as arguments.',
      restore: 'Leave out --limit; name machines that are permanently lost with --gone.',
      rotate: 'Leave out --limit.',
      backup: 'Leave out --limit; name claims to leave out in backup_exclude.',
    })[operation],
  library: {
    message: (whole) =>
      whyNoLimit(whole, 'removeNodes does not take a cluster that was loaded with the option limit'),
    fix: ({ operation }) =>
      ({
        remove: 'Leave out the option limit of loadCluster, and name the hosts in the option hosts.',
        restore:
          'Leave out the option limit of loadCluster; name machines that are permanently lost in the option gone.',
        rotate: 'Leave out the option limit of loadCluster.',
        backup: 'Leave out the option limit of loadCluster; name claims to leave out in backup_exclude.',
      })[operation],
  },
  example: { operation: 'restore' },
});

export const tagsUnknown = declareError('TAGS_UNKNOWN', {
  explanation:
    'The tags select no step. fleet stops, because a mistyped tag would look like a cluster without changes.',
  message: ({ tags }: { tags: readonly string[] }) =>
    `no step has the tag ${tags.map((tag) => JSON.stringify(tag)).join(' or ')}`,
  fix: 'See --list-tags for the available tags.',
  example: { tags: ['firewal'] },
});

export const noJournal = declareError('NO_JOURNAL', {
  explanation:
    'fleet records each run that applies changes in a journal below the working directory. A journal is missing, or could not be written.',
  message: ({ directory }: { directory: string }) => `there is no run in ${directory}`,
  fix: 'Run this where `fleet up` was run, or name a journal file.',
  example: { directory: '.fleet/journal' },
});

export const journalIncomplete = noJournal.variant({
  message: ({ reason }: { directory: string; reason: string }) =>
    `the journal of this run is incomplete: ${reason}`,
  fix: ({ directory }) => `Run fleet where it may write ${directory}.`,
  example: { directory: '.fleet/journal', reason: 'permission denied' },
});

export const journalUnreadable = declareError('JOURNAL_UNREADABLE', {
  explanation: 'The file that was named as the journal of a run is missing, or is not a journal.',
  message: ({ path, reason }: { path: string; reason: string; directory: string }) =>
    `the journal ${path} cannot be read: ${reason}`,
  fix: ({ directory }) => `Journals are in ${directory}.`,
  example: { path: 'run.jsonl', reason: 'no such file or directory', directory: '.fleet/journal' },
});

export const journalLineInvalid = journalUnreadable.variant({
  message: 'this line is not an event',
  fix: 'Name a .jsonl file that fleet wrote.',
});

export const queryTimedOut = hostUnreachable.variant({
  message: ({ host, timeoutMs }: { host: string; timeoutMs: number }) =>
    `${host} has not answered for ${formatDeadline(timeoutMs)}`,
  fix: ({ host }) => `Check that it is up (fleet ping ${host}). ${slowHostAdvice}`,
  example: { host: 'node1', timeoutMs: 30_000 },
});

export const queryFailed = hostUnreachable.variant({
  message: ({ reason }: { reason: string }) => reason,
  example: { reason: 'read ECONNRESET' },
});

export const tokenOnlyOnServers = declareError('TOKEN_ONLY_ON_SERVERS', {
  explanation:
    'k3s encrypts the CA keys in its datastore with the server token, which new agents do not get. If all servers are lost, a snapshot in an object store or an external database is useless without a copy of it. This is a warning.',
  message: ({ isDatabase }: { isDatabase: boolean; server: string; path: string }) =>
    `only the servers keep the token, without which ${isDatabase ? 'the external database is' : 'the snapshots in the object store are'} useless`,
  fix: ({ server, path }) =>
    `After this run, copy ${path} from ${server} to a safe place, and keep earlier copies. As an encrypted \`token\` in the inventory, its part after the last colon ends this warning.`,
  example: { isDatabase: false, server: 'node1', path: '/var/lib/rancher/k3s/server/token' },
});
