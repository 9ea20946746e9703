import { usageError } from '../../core/errors.ts';
import type { StandaloneCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/**
 * Scripts that call `fleet __complete` at every Tab, so that commands, flags, hosts and groups are always current. The output `:file`
 * or `:folder` makes the shell complete paths.
 */
const scripts: Readonly<Record<string, string>> = {
  bash: `_fleet() {
  local line IFS=$'\\n'
  COMPREPLY=()
  local words=("\${COMP_WORDS[@]:1:COMP_CWORD}")
  for line in $(fleet __complete -- "\${words[@]}" 2>/dev/null); do
    case $line in
      :file) compopt -o default; COMPREPLY=(); return ;;
      :folder) compopt -o dirnames; COMPREPLY=(); return ;;
      *) COMPREPLY+=("\${line%%$'\\t'*}") ;;
    esac
  done
}
complete -F _fleet fleet`,
  zsh: `#compdef fleet
_fleet() {
  local -a answers described
  local line
  answers=("\${(@f)$(fleet __complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  case $answers[1] in
    :file) _files; return ;;
    :folder) _files -/; return ;;
  esac
  for line in $answers; do
    [[ -n $line ]] && described+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
  done
  _describe fleet described
}
compdef _fleet fleet`,
  fish: `function __fleet_complete
  set -l words (commandline -opc) (commandline -ct)
  for line in (fleet __complete -- $words[2..-1] 2>/dev/null)
    switch $line
      case :file
        __fish_complete_path (commandline -ct)
      case :folder
        __fish_complete_directories (commandline -ct)
      case '*'
        echo $line
    end
  end
end
complete -c fleet -f -a '(__fleet_complete)'`,
  // Without candidates PowerShell completes paths. It would swallow an unquoted --, and drop an empty word.
  powershell: `Register-ArgumentCompleter -Native -CommandName fleet -ScriptBlock {
  param($word, $line, $cursor)
  [string[]]$words = @($line.CommandElements | Select-Object -Skip 1 |
    Where-Object { $_.Extent.EndOffset -lt $cursor } |
    ForEach-Object { if ($_.Value) { $_.Value } else { "$_" } })
  $last = if ("$word" -eq '') { ':empty' } else { "$word" }
  fleet __complete '--' @words $last 2>$null | Where-Object { $_ -notmatch '^:' } | ForEach-Object {
    $answer, $text = $_ -split "\`t", 2
    if (-not $text) { $text = $answer }
    [System.Management.Automation.CompletionResult]::new($answer, $answer, 'ParameterValue', $text)
  }
}`,
};

export const completion: StandaloneCommand = async ({ arguments: [shell = ''], console }) => {
  const script = scripts[shell];
  if (script === undefined) {
    const { shellUnknown } = await import('./error-codes.ts');
    throw usageError(shellUnknown({ shell, shells: Object.keys(scripts) }));
  }
  console.asIs(script);
  return exit.ok;
};
