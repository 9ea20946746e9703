import { count } from '../../core/wording.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { type ImpactCheck, impactCheck } from '../../engine/impact.ts';
import type { KeptPath } from '../facts/traces.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { snapshotFolder } from '../snapshots/facts/snapshots.ts';
import { snapshotFolderOf } from '../snapshots/snapshot-folder.ts';

/** The type of the danger's subject. */
export const lostSnapshotsSubject = 'lost-snapshots';

/** Counts the snapshots that are deleted with k3s: those in the default directory, unless it stays. */
export function lostSnapshots(node: K3sNodeView, kept: readonly KeptPath[]): readonly ImpactCheck[] {
  const folder = `${node.settings.k3sServerLocation}/server/db/snapshots`;
  const configured = snapshotFolderOf(node);
  const stays = kept.some(
    ({ kind, path }) => kind === 'snapshots' && (path === folder || path !== configured),
  );
  if (node.role !== 'server' || stays) return [];
  return [
    impactCheck({ snapshots: ask(snapshotFolder(folder)) }, ({ snapshots }) => {
      const lost = snapshots.files.filter(
        ({ name }) => !kept.some(({ path }) => path === `${folder}/${name}`),
      );
      // The number is no part of the subject: a scheduled snapshot may follow the approval.
      const subject = dangerSubject(lostSnapshotsSubject, folder);
      const what = `delete ${count(lost.length, 'snapshot')}`;
      return lost.length === 0
        ? {}
        : { dangers: [{ kind: 'removes', subject, what, plural: `${what} each` }] };
    }),
  ];
}
