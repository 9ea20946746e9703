import { isUtf8 } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import { reveal } from '../../core/secrets/secret.ts';
import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { bytesOf } from '../../core/user-text.ts';
import type { Action, Remove, Run, Write } from '../action.ts';
import { chownNewFile } from '../hosts/fat.ts';
import { jobsDirectory } from '../locks/lock-files.ts';

/** In the same directory, because a rename is atomic only within one filesystem. */
function temporaryBeside(path: string): string {
  const slash = path.lastIndexOf('/');
  return `${path.slice(0, slash + 1)}.fleet-${randomBytes(6).toString('hex')}~`;
}

/**
 * Removes the temporary file however the script ends. A shell runs no EXIT trap when a signal ends it, and it gets SIGPIPE or SIGHUP
 * when its connection is gone.
 */
const cleanupTrap: ShellScript = raw(`trap 'rm -f -- "$temporary"' EXIT; trap 'exit 1' HUP INT PIPE TERM`);

/** The actions that are one script each on the step's own host. */
export type ScriptedAction =
  | (Run & { readonly host?: undefined; readonly onFailure?: undefined })
  | Write
  | Remove;

export function isScripted(action: Action): action is ScriptedAction {
  return (
    (action.kind === 'run' && action.host === undefined && action.onFailure === undefined) ||
    action.kind === 'write' ||
    action.kind === 'remove'
  );
}

/**
 * The script that performs an action.
 * @param environment exported to the script of a `run`
 * @param job identifies a `run` that survives: the same job sent again after a lost connection attaches to the running one
 */
export function scriptOf(
  action: Run | Write | Remove,
  environment: Readonly<Record<string, string>>,
  job: string,
): ShellScript {
  switch (action.kind) {
    case 'run': {
      const script = lines(...exportsOf(environment), action.script);
      return action.survives === true ? jobScript(job, script) : script;
    }
    case 'write':
      return writeScript(action);
    case 'remove':
      return action.recursive === true ? sh`rm -rf -- ${action.path}` : sh`rm -f -- ${action.path}`;
  }
}

export function exportsOf(environment: Readonly<Record<string, string>>): ShellScript[] {
  return Object.entries(environment).map(([name, value]) => sh`export ${raw(variableName(name))}=${value}`);
}

function variableName(name: string): string {
  if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name))
    throw new RangeError(`${JSON.stringify(name)} is not a valid environment variable name`);
  return name;
}

/**
 * Gives a temporary file its owner and mode while it is still empty, fills it, flushes it to the disk and renames it. `printf` is
 * built into every sh, so the content is in no process's arguments.
 */
function writeScript(action: Write): ShellScript {
  const temporary = temporaryBeside(action.path);
  const chown = chownNewFile(
    temporary,
    action.owner,
    action.inheritsGroup === true ? undefined : action.group,
  );
  return lines(
    sh`umask 077; set -e; temporary=${temporary}; ${cleanupTrap}`,
    sh`: > ${temporary}`,
    action.isUsersOwn === true ? sh`[ -O ${temporary} ] && [ -G ${temporary} ] || ${chown}` : chown,
    fillScript(action.content, temporary),
    sh`chmod ${action.mode} ${temporary}`,
    ...(action.validate === undefined
      ? []
      : [
          sh`( ${action.validate(temporary)}
)`,
        ]),
    ...(action.backup === true ? [backupScript(action.path)] : []),
    keepAccessScript(sh`${temporary}`, action),
    // In old versions BusyBox's sync takes no operand: then everything is flushed.
    sh`sync ${temporary} 2>/dev/null || sync`,
    replaceScript(sh`${temporary}`, action.path, action.unsafeWrites),
    sh`trap - EXIT`,
  );
}

/**
 * Gives a temporary file the SELinux label of the file that it replaces and, if their modes are equal, its ACL. GNU ls marks a file
 * that has either with `.` or `+`.
 */
export function keepAccessScript(
  temporary: ShellScript,
  { path, mode }: Pick<Write, 'path' | 'mode'>,
): ShellScript {
  return sh`if [ -f ${path} ]; then case $(ls -ld -- ${path}) in -?????????[.+]*)
  chcon --reference=${path} ${temporary} 2>/dev/null || :
  [ "$(stat -c %a -- ${path})" -ne ${mode} ] || cp --attributes-only --preserve=mode -- ${path} ${temporary} || : ;;
esac; fi`;
}

/** Renames a temporary file to `path`. With `unsafeWrites`, its content is copied if that fails. */
export function replaceScript(temporary: ShellScript, path: string, unsafeWrites = false): ShellScript {
  const rename = sh`mv -f -- ${temporary} ${path}`;
  return unsafeWrites ? sh`${rename} || { cat ${temporary} > ${path}; rm -f -- ${temporary}; }` : rename;
}

/**
 * Copies a file, if it exists, to a name of the form that Ansible gives backups, and prints `backup NAME`. The number is counted up
 * because one shell may make several backups in a second. FAT refuses colons, so the second attempt has dashes. If that fails too,
 * the script ends.
 */
export function backupScript(path: string): ShellScript {
  return sh`if [ -e ${path} ]; then
  number=$$; stamp=$(date +%Y-%m-%d@%H:%M:%S~)
  back_up() {
    while backup=${path}.$number.$stamp; [ -e "$backup" ]; do number=$((number + 1)); done
    cp -p -- ${path} "$backup" || { rm -f -- "$backup"; return 1; }
  }
  back_up 2>/dev/null || { stamp=$(echo "$stamp" | tr : -); back_up; } || exit 1
  printf 'backup %s\\n' "$backup"
fi`;
}

function fillScript(content: Write['content'], path: string): ShellScript {
  if (typeof content === 'object' && 'fact' in content)
    throw new RangeError(`${content.fact.key} was never queried`);
  const bytes = content instanceof Uint8Array ? Buffer.from(content) : bytesOf(reveal(content));
  if (isUtf8(bytes) && !bytes.includes(0)) return sh`printf %s ${bytes.toString('utf8')} > ${path}`;
  return sh`printf %s ${bytes.toString('base64')} | base64 -d > ${path}`;
}

/**
 * Starts a script that outlives the connection, or attaches to it if it is already running, and waits for its end. Its output is kept in
 * files until the latest caller has read it, because the shell of a lost connection may still be waiting. Not every `sleep` accepts
 * fractions of a second.
 */
function jobScript(job: string, script: ShellScript): ShellScript {
  const folder = `${jobsDirectory}/${job}`;
  // The umask applies only to the job's files: the script runs with the host's umask.
  return sh`if [ ! -d ${folder} ]; then
  (umask 077; mkdir -p ${folder} && printf '%s\n' ${script.text} > ${folder}/script && : > ${folder}/stdout && : > ${folder}/stderr) || exit 1
  setsid sh -c ${`cd / && sh ${folder}/script > ${folder}/stdout 2> ${folder}/stderr < /dev/null; echo $? > ${folder}/code.part; mv ${folder}/code.part ${folder}/code`} > /dev/null 2>&1 < /dev/null &
  echo $! > ${folder}/pid
fi
echo $$ > ${folder}/reader
while reader=; { read -r reader < ${folder}/reader; } 2>/dev/null
  [ "$reader" = $$ ] || { echo 'another connection waits for the job' >&2; exit 137; }
  [ ! -f ${folder}/code ]; do
  if [ -s ${folder}/pid ] && ! kill -0 "$(cat ${folder}/pid)" 2>/dev/null && [ ! -f ${folder}/code ]; then echo 'the job was killed' >&2; rm -rf ${folder}; exit 137; fi
  sleep 0.1 2>/dev/null || sleep 1
done
cat ${folder}/stdout; cat ${folder}/stderr >&2
code=$(cat ${folder}/code); rm -rf ${folder}; exit "$code"`;
}
