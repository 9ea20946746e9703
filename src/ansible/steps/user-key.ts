import { reveal } from '../../core/secrets/secret.ts';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { flag, type Given, secretText, text, whole } from './arguments.ts';

/** The `user` arguments for generating an SSH key. */
export const keyArguments = {
  generate_ssh_key: flag('Creates an SSH key for the user, unless there is one.'),
  ssh_key_file: text('The key file, absolute or relative to the home directory. Default .ssh/id_TYPE.'),
  ssh_key_type: text('The type of the key. Default rsa, as in Ansible; ed25519 is shorter and as secure.'),
  ssh_key_bits: whole('The key size in bits. Default: chosen by ssh-keygen.'),
  ssh_key_comment: text('The comment of the key. Default fleet-generated.'),
  ssh_key_passphrase: secretText('The passphrase of the key. Default: none.'),
};

type KeyArgs = Given<typeof keyArguments> & { readonly name: string; readonly force?: boolean };

export function keyFileOf({ ssh_key_file, ssh_key_type = 'rsa' }: KeyArgs): string {
  return ssh_key_file ?? `.ssh/id_${ssh_key_type}`;
}

/**
 * Runs ssh-keygen as the user, so the key never has another owner. The passphrase is passed through SSH_ASKPASS, because any
 * user on the host can see arguments.
 */
export function keyScript(args: KeyArgs): ShellScript {
  const words = [
    ...['-q', '-t', args.ssh_key_type ?? 'rsa'],
    ...(args.ssh_key_bits === undefined ? [] : ['-b', String(args.ssh_key_bits)]),
    ...['-C', args.ssh_key_comment ?? 'fleet-generated'],
  ];
  const passphrase = reveal(args.ssh_key_passphrase ?? '');
  const make = lines(
    sh`set -e; umask 077`,
    sh`f=${keyFileOf(args)}; case $f in /*) ;; *) f=~/$f ;; esac`,
    sh`mkdir -p -- "$(dirname "$f")"`,
    // A new user may get a home that has a key already.
    args.force === true ? sh`rm -f -- "$f" "$f.pub"` : sh`if [ -e "$f" ] || [ -e "$f.pub" ]; then exit; fi`,
    ...(passphrase === ''
      ? [sh`ssh-keygen ${words} -N '' -f "$f" </dev/null`]
      : [
          sh`d=$(mktemp -d); trap 'rm -rf "$d"' EXIT; cat >"$d/passphrase"`,
          sh`printf '#!/bin/sh\\nexec cat "%s/passphrase"\\n' "$d" >"$d/ask"; chmod 700 "$d/ask"`,
          sh`DISPLAY=: SSH_ASKPASS="$d/ask" SSH_ASKPASS_REQUIRE=force ssh-keygen ${words} -f "$f" </dev/null`,
        ]),
    sh`printf '%s\\n' "ssh_key_file=$f"; cat "$f.pub"; ssh-keygen -l -f "$f.pub"`,
  );
  return sh`printf '%s\\n' ${passphrase} | su -s /bin/sh ${args.name} -c ${make.text}`;
}

/** The registered result for a new key, from the output of `keyScript`. */
export function keyResult(stdout = ''): Readonly<Record<string, string>> {
  const match = /^ssh_key_file=(.*)\n(.*)\n(.*)/m.exec(stdout);
  if (match === null) return {};
  const [, file = '', publicKey = '', fingerprint = ''] = match;
  return { ssh_key_file: file, ssh_public_key: publicKey, ssh_fingerprint: fingerprint };
}
