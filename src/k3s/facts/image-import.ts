import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { orFormerUnit, type Role, unitName } from '../rules/paths.ts';
import { imagesFolderIn } from './images.ts';
import { searchedLines } from './log-endings.ts';

/** The import of image archives on a node. `archive` is a file name. */
export type ImageImport = { readonly kind: 'no archives' | 'idle' } | ActiveImport;

export type ActiveImport =
  | {
      readonly kind: 'running';
      readonly archive: string;
      readonly readBytes: number;
      readonly sizeBytes: number;
    }
  /** Pods may still show the errors that they had during the import, for `remainingS` more seconds. */
  | { readonly kind: 'settling'; readonly archive: string; readonly remainingS: number };

export function delaysPods(found: ImageImport | undefined): found is ActiveImport {
  return found?.kind === 'running' || found?.kind === 'settling';
}

/**
 * A kubelet retries a pod every 10 to 15 s, and then unpacks its images. The back-off of up to five minutes delays only pulls: an image
 * that is present is used at once. Source: `EnsureImageExists` in pkg/kubelet/images of Kubernetes.
 */
const maxSettlingS = 60;

/**
 * k3s imports one archive at a time, reads it from start to end, and keeps it open until its images are usable. Source: /proc/PID/fdinfo,
 * the k3s log, and `preloadFile` in pkg/agent/containerd of k3s. The processes are named k3s, k3s-server or k3s-agent.
 */
export function imageImport(role: Role, dataFolder: string): Fact<ImageImport> {
  return {
    key: `k3s:image-import:${role}:${dataFolder}`,
    sh: sh`set --
for file in ${imagesFolderIn(dataFolder)}/*; do
  case $file in *.tar | *.tar.* | *.tgz | *.tbz | *.tzst) set -- "$@" "$file" ;; esac
done
[ $# -gt 0 ] || exit 0
echo "now $(date +%s)"
for process in $(grep -ls '^k3s' /proc/[0-9]*/comm); do
  for fd in "\${process%comm}"fd/*; do
    [ -f "$fd" ] || continue
    for file do
      [ "$fd" -ef "$file" ] && read -r _ position 2> /dev/null < "\${process%comm}fdinfo/\${fd##*/}" || continue
      printf 'open %s %s %s\\n' "$position" "$(stat -L -c %s "$file")" "\${file##*/}"; exit 0
    done
  done
done
unit=${unitName(role)}; ${orFormerUnit}
if [ -d /run/systemd/system ]; then journalctl -u "$unit.service" --since ${`-${maxSettlingS}s`} -o cat --no-pager
else tail -n ${searchedLines} "/var/log/$unit.log"; fi 2> /dev/null | grep -F 'msg="Imported '
true`,
    parse: ({ stdout }): ImageImport => {
      const [now] = linesOf(stdout, 'now');
      if (now === undefined) return { kind: 'no archives' };
      const [, read, size, archive] = /^open (\d+) (\d+) (.+)$/m.exec(stdout) ?? [];
      if (archive === undefined) return settlingIn(stdout, Number(now));
      return { kind: 'running', archive, readBytes: Number(read), sizeBytes: Number(size) };
    },
    volatile: true,
  };
}

/** Older k3s versions log no number of images. */
const imported = /^time="([^"]+)".* msg="Imported (?:\d+ )?images from .*\/(.+) in (\S+)"/gm;

/** A short import has delayed no pod for longer than it took. */
function settlingIn(log: string, nowS: number): ImageImport {
  const [longest] = [...log.matchAll(imported)]
    .flatMap(([, time = '', archive = '', duration = '']) => {
      const ageS = nowS - Date.parse(time) / 1000;
      const remainingS = Math.min(wholeSecondsOf(duration), maxSettlingS) - ageS;
      // The age is negative if the clock was set back.
      return ageS >= 0 && remainingS > 0 ? { kind: 'settling' as const, archive, remainingS } : [];
    })
    .sort((one, other) => other.remainingS - one.remainingS);
  return longest ?? { kind: 'idle' };
}

/** @param duration as Go prints it: `1h2m3.4s`, `850ms` */
function wholeSecondsOf(duration: string): number {
  const [, hours = 0, minutes = 0, seconds = 0] = /^(?:(\d+)h)?(?:(\d+)m)?(\d+)[.\d]*s$/.exec(duration) ?? [];
  return Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
}
