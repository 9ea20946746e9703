import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { raw, type ShellScript } from '../../../src/core/shell.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

/** A host whose system directories are in a temporary one. It runs fleet's real scripts, with their paths moved there. */
export class MovedRoot {
  readonly root: string = emptyFolder();

  /** @param files by absolute path. Those in /bin are shell scripts that come first in PATH. Without a file in /usr, /usr is read-only */
  constructor(files: Readonly<Record<string, string>>) {
    for (const [path, text] of Object.entries(files)) {
      const isProgram = path.includes('/bin/');
      mkdirSync(dirname(this.path(path)), { recursive: true });
      writeFileSync(this.path(path), isProgram ? `#!/bin/sh\n${this.#moved(text)}\n` : text);
      if (isProgram) chmodSync(this.path(path), 0o755);
    }
  }

  path(path: string): string {
    return join(this.root, path);
  }

  #moved(text: string): string {
    return text.replace(/(?<![\w/])\/(?:etc|sys|proc|boot|var|run|usr|srv)\b/g, (path) => this.path(path));
  }

  run(script: ShellScript): Answer {
    const answer = runIn('dash', raw(`PATH=${this.root}/bin:$PATH\n${this.#moved(script.text)}`));
    return { ...answer, stdout: answer.stdout.replaceAll(this.root, '') };
  }

  ask<Value>(fact: Fact<Value>): Value {
    return fact.parse(this.run(fact.sh));
  }
}
