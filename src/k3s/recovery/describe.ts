import { quote } from '../../core/shell.ts';
import { formatBytes } from '../../core/wording.ts';
import { type DangerKind, dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { Backup, Copy } from '../backups/folder.ts';
import { bytesOf, filesOfVolume, labelOf } from '../backups/format.ts';
import { timeText } from '../history/history.ts';
import { laterChangesLost } from '../restore/begin-snapshot.ts';
import { goneNodesDeleted } from '../restore/restore-end.ts';
import { withoutEncryptedSuffix } from '../snapshots/sealed-token.ts';
import { claimText } from '../volumes/rules/move.ts';
import { sizeAndAge } from '../volumes/spares.ts';
import type { Bind, Fill, Join, Stage } from './stages.ts';
import { emptyDanger } from './volume-stages.ts';

/** The stages of `backup restore` in words, each with what it loses or interrupts. All functions are pure. */

export interface Description {
  readonly text: string;
  readonly dangers: readonly KnownDanger[];
}

function danger(kind: DangerKind, subject: readonly [string, ...string[]], what: string): KnownDanger {
  return { kind, subject: dangerSubject(...subject), what, cluster: true };
}

function backupText({ createdAt }: Backup): string {
  return `the backup of ${timeText(createdAt)}`;
}

function copyText({ backup, saved }: Copy): string {
  return `${backupText(backup)} (${formatBytes(bytesOf(filesOfVolume(saved)))})`;
}

export function describe(stage: Stage, nowMs: number): Description {
  switch (stage.kind) {
    case 'reset': {
      if (stage.data !== 'snapshot' || stage.backup === undefined)
        return { text: 'finish the interrupted restore, and keep what was written since', dangers: [] };
      const { backup, losses = [] } = stage;
      const text = `reset the cluster to ${backupText(backup)} of ${backup.cluster.name}`;
      const lost = laterChangesLost(withoutEncryptedSuffix(backup.snapshot?.name ?? ''));
      return {
        text,
        dangers: [{ ...lost, what: `${text}: all later changes of its objects are lost` }, ...losses],
      };
    }
    case 'finish binding':
      return { text: 'finish the interrupted restore', dangers: [] };
    case 'delete node': {
      const what = `delete the Node ${stage.node}, whose machine is lost`;
      return {
        text: `delete the Node ${stage.node}`,
        dangers: goneNodesDeleted([stage.node]).map((one) => ({ ...one, what })),
      };
    }
    case 'join':
      return ofJoin(stage);
    case 'fill':
      return ofFill(stage);
    case 'bind':
      return ofBind(stage, nowMs);
  }
}

function ofJoin({ host, isEmpty, oldNode }: Join): Description {
  if (!isEmpty) {
    const what = `restart k3s on ${host}, if it lacks a setting of the inventory`;
    return {
      text: `run fleet up on ${host}, for the settings that are in no snapshot`,
      dangers: [danger('interrupts', ['update', host], what)],
    };
  }
  const what = `delete the old Node ${oldNode} of the reinstalled ${host}, with the labels that were set by hand`;
  return {
    text: `join ${host}`,
    dangers: oldNode === undefined ? [] : [danger('removes', ['node-and-password', oldNode], what)],
  };
}

function ofFill({ volume, because, copy, has, host }: Fill): Description {
  const [claim, label] = [claimText(volume), labelOf(volume)];
  const place = host ?? (volume.node === '' ? 'a node that can take it' : `another node than ${volume.node}`);
  if (because === 'excluded' || copy === undefined) {
    const older = copy === undefined ? '' : `. --claim ${quote(label)} takes ${copyText(copy)} instead`;
    const what = `begin ${claim} anew, with an empty volume: its directory is gone, and it is in backup_exclude${older}`;
    return { text: `give ${claim} an empty volume on ${place}`, dangers: [emptyDanger(label, what)] };
  }
  const text = `restore ${claim} on ${place} from ${copyText(copy)}`;
  const back = `take ${claim} back to ${backupText(copy.backup)}`;
  if (because === 'named') {
    const what =
      has === 'nothing' ? 'later writes are lost' : 'its pods restart, and its present content is set aside';
    return {
      text,
      dangers: [danger('interrupts', ['named-volume', label, copy.backup.path], `${back}: ${what}`)],
    };
  }
  const why =
    has === 'nothing'
      ? 'its directory is gone, and later writes with it. If its disk is only not mounted, mount that instead'
      : `its directory has no file, and may not be the one that was saved. If its application has emptied it, the ${copy.saved.files} saved files come back`;
  return { text, dangers: [danger('removes', ['lost-volume', label, copy.backup.path], `${back}: ${why}`)] };
}

function ofBind({ volume, spare, copy, has }: Bind, nowMs: number): Description {
  const claim = claimText(volume);
  if (spare.path === volume.path)
    return { text: `bind ${claim} to ${spare.host}, which has its directory`, dangers: [] };
  const aside = has === 'data' ? ' Its earlier directory is set aside.' : '';
  const what =
    copy &&
    `keep the newer directory of ${claim}, which was made again: ${spare.path} on ${spare.host} (${sizeAndAge(spare, nowMs)}).${aside} To take ${copyText(copy)} instead, add --claim ${quote(volume.claim)}. Neither is deleted`;
  return {
    text: `bind ${claim} to its newer directory ${spare.path} on ${spare.host}`,
    dangers:
      what === undefined
        ? []
        : [danger('interrupts', ['newer-directory', volume.claim, spare.host, spare.path], what)],
  };
}
