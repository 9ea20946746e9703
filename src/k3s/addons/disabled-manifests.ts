import { basename } from 'node:path/posix';
import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import { type Action, waitUntil } from '../../engine/action.ts';
import { readFact } from '../../engine/combined-facts.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import { lastError } from '../facts/last-error.ts';
import { writtenRecord } from '../facts/written-files.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { addonOf, componentNames, disabledComponents } from '../rules/addons.ts';
import { type Protection, protecting, protectionOf, SentWrites } from './protect-objects.ts';

/** Paths. */
interface DisabledFiles {
  /** Written by fleet, and not edited since. */
  readonly own: readonly string[];
  readonly others: readonly string[];
}

interface DisabledManifests extends Pick<DisabledFiles, 'own'> {
  readonly others: readonly { readonly path: string; readonly protection: Protection }[];
}

/**
 * To be run before a server starts, because k3s then deletes all objects of the users' manifests that `disable` names. A file that fleet
 * wrote is removed, which leaves its objects to `k3s_removed_manifests`. Another file is moved aside if its objects cannot be protected,
 * as while k3s is down: the start must not fail.
 */
export function protectDisabledManifests(node: K3sNodeView): Action | undefined {
  const names = [...disabledComponents(node.config, node.extraArgs)].filter(
    (name) => !componentNames.includes(name),
  );
  if (node.role !== 'server' || names.length === 0) return undefined;
  const folder = `${node.settings.k3sServerLocation}/server/manifests`;
  const sent = new SentWrites();
  let scriptError: string | undefined;
  return waitUntil({
    ...protecting(names),
    fact: disabledManifests(folder, names),
    holds: ({ own, others }) =>
      (own.length === 0 && others.every(({ protection }) => sent.isComplete(protection))) ||
      'k3s would delete some objects',
    retry: ({ own, others }) => {
      const unprotected = others.flatMap(({ path, protection }) =>
        'unavailable' in protection || sent.refusal(protection) !== undefined ? path : [],
      );
      return own.length + unprotected.length > 0
        ? takeAway(folder, own, unprotected)
        : [others.flatMap(({ protection }) => sent.unsent(protection))];
    },
    written: sent.written,
    retried: (answer) => {
      if (answer.code !== 0) scriptError = lastError(answer);
    },
    hopeless: () => scriptError,
  });
}

function disabledManifests(folder: string, names: readonly string[]): ApiFact<DisabledManifests> {
  return {
    key: `kubernetes:disabled-manifests:${folder}:${names.join(':')}`,
    read: async (api, onHost) => {
      const { own, others } = await onHost(disabledFiles(folder, names));
      const checked = others.map(async (path) => ({
        path,
        protection: await readFact(protectionOf([addonOf(basename(path))]), api, onHost),
      }));
      return { own, others: await Promise.all(checked) };
    },
    // Each file has its own failure.
    unavailable: (failure) => {
      throw failure;
    },
    volatile: true,
  };
}

function disabledFiles(folder: string, names: readonly string[]): Fact<DisabledFiles> {
  return {
    key: `k3s:disabled-files:${folder}:${names.join(':')}`,
    sh: sh`for name in ${names}; do
  find -L ${folder} -type f \\( -path ${folder}/"$name/*" -o -name "$name.yaml" -o -name "$name.yml" -o -name "$name.json" \\) 2> /dev/null
done | sort -u | while IFS= read -r path; do
  sum=$(sha256sum < "$path")
  if grep -qsxF "\${sum%% *}  $path" ${writtenRecord}; then printf 'own %s\\n' "$path"; else printf 'other %s\\n' "$path"; fi
done`,
    parse: ({ stdout }) => ({ own: linesOf(stdout, 'own'), others: linesOf(stdout, 'other') }),
    volatile: true,
  };
}

/** A file that has been edited since the query stays for the next one. */
function takeAway(folder: string, own: readonly string[], unprotected: readonly string[]): ShellScript {
  return sh`for path in ${own}; do
  sum=$(sha256sum < "$path")
  ! grep -qsxF "\${sum%% *}  $path" ${writtenRecord} || rm -f "$path" || exit 1
done
for path in ${unprotected}; do
  aside=${`${folder}-disabled`}\${path#${folder}}
  mkdir -p "\${aside%/*}" && mv "$path" "$aside" || exit 1
done`;
}
