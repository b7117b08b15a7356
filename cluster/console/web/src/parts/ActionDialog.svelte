<!-- @component Explains an action, shows its command line, and carries it out. -->
<script lang="ts">
	import { untrack } from 'svelte';
	import { CallError } from '../lib/api';
	import type { Access } from '../lib/command';
	import { capital } from '../lib/format';
	import type { Action } from './action';
	import Command from './Command.svelte';

	interface Props {
		action: Action;
		/** What it acts on, such as "job shop". */
		subject: string;
		access: Access;
		onclose: () => void;
	}
	const { action, subject, access, onclose }: Props = $props();

	let dialog: HTMLDialogElement;
	let value = $state(untrack(() => action.field?.choices?.[0] ?? ''));
	let typed = $state('');
	let isBusy = $state(false);
	let result = $state<string>();
	let failure = $state<string>();

	const isConfirmed = $derived(action.confirmation === undefined || typed === action.confirmation);

	$effect(() => dialog.showModal());

	async function submit(event: SubmitEvent) {
		event.preventDefault();
		[isBusy, failure] = [true, undefined];
		try {
			result = await action.run(value);
		} catch (caught) {
			const error = CallError.from(caught);
			failure = capital(error.message) + (error.code ? '' : ' The action may have taken place.');
		}
		isBusy = false;
	}
</script>

<dialog bind:this={dialog} {onclose} aria-labelledby="action-title">
	<form class="stack" onsubmit={submit}>
		<h2 id="action-title">{action.title} <span class="dim">· {subject}</span></h2>
		<p>{action.effect}</p>
		{#if action.field && result === undefined}
			<label>
				{action.field.label}
				{#if action.field.kind === 'choice'}
					<select bind:value>
						{#each action.field.choices ?? [] as choice (choice)}<option>{choice}</option>{/each}
					</select>
				{:else if action.field.kind === 'number'}
					<input bind:value inputmode="numeric" pattern="[1-9][0-9]*" title="A whole number from 1 on" required />
				{:else}
					<input bind:value />
				{/if}
			</label>
		{/if}
		{#if access.program}<Command line={action.command(value)} />{/if}
		{#if !access.operate}
			<p class="notice quiet">{capital(access.whyNoOperate)}</p>
		{:else if action.confirmation !== undefined && result === undefined}
			<label>
				<span>This cannot be undone. Type <strong>{action.confirmation}</strong> to confirm.</span>
				<input bind:value={typed} autocomplete="off" autocapitalize="off" spellcheck="false" />
			</label>
		{/if}
		{#if isBusy}<p class="notice quiet" role="status">Under way. It goes on if you close this dialog.</p>{/if}
		{#if failure}<p class="notice bad" role="alert">{failure}</p>{/if}
		{#if result !== undefined}<p class="notice good" role="status">{result}</p>{/if}
		<div class="row">
			<button type="button" class="push" onclick={() => dialog.close()}>Close</button>
			{#if result === undefined}
				<button class={['primary', { bad: action.isGrave }]} disabled={!access.operate || !isConfirmed || isBusy}>
					{action.title}
				</button>
			{/if}
		</div>
	</form>
</dialog>

<style>
	dialog {
		width: 540px;
		margin-top: 14vh;
		padding: 20px;
		border: 1px solid var(--line);
		border-radius: 12px;
		background: var(--card);
		box-shadow: var(--shadow);
		color: inherit;
	}

	dialog::backdrop {
		background: #0b0e1466;
	}

	h2 {
		font-size: 16px;
	}

	h2 span {
		font-weight: 400;
	}

	label {
		display: grid;
		gap: 4px;
	}

	.notice {
		padding-inline: 10px;
		border-radius: 6px;
	}
</style>
