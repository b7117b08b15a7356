<!-- @component A command line that the reader can copy. -->
<script lang="ts">
	const { line }: { line: string } = $props();

	let code: HTMLElement;
	let copied = $state('');

	async function copy() {
		getSelection()?.selectAllChildren(code);
		try {
			await navigator.clipboard.writeText(line);
			copied = line;
		} catch {
			// Without HTTPS there is no clipboard. The line stays selected.
		}
	}
</script>

<div>
	<code bind:this={code} data-testid="command">{line}</code>
	<button type="button" class="small" onclick={copy}>{copied === line ? 'Copied' : 'Copy'}</button>
</div>

<style>
	div {
		display: flex;
		align-items: baseline;
		gap: 10px;
		padding: 6px 6px 6px 10px;
		border-radius: 6px;
		background: var(--inset);
	}

	code {
		flex: 1;
	}

	code::before {
		content: '$ ';
		color: var(--dim);
	}
</style>
