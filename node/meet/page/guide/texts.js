// @ts-check
// The guide's chapters, by language and screenshot. A {key} stands for that label of the page.

/** @type {Record<string, Record<string, {title: string, alt: string, steps: string[]}>>} */
export const chapters = {
  en: {
    join: {
      title: "Join a meeting",
      alt: "The form before joining, with the camera preview and its options.",
      steps: [
        "Open the link in a recent browser, and allow the camera and the microphone. There is nothing to install.",
        "To hide your room or reduce noise, tick {blur} or {denoise}, if your service offers them.",
        "In doubt, press {testConnection}, and send the result to your help desk.",
        "Enter your name and press {join}. A host may have to admit you.",
      ],
    },
    call: {
      title: "Take part",
      alt: "A meeting of four, with subtitles and the bar of controls.",
      steps: [
        "The bar switches your microphone (Ctrl+D), your camera (Ctrl+E) and {subtitles}. Press {raiseHand} to ask for the floor.",
        "While you share your screen, choose {more}, then {floating}, to keep seeing the others.",
        "The chat survives a reload, and is erased when the meeting is over. You do not get what is written after you leave.",
        "On a poor connection, choose {more}, then {lowBandwidthStart}. After an outage, the page reconnects by itself.",
        "The arrow beside the camera button has the blur. On a phone, it is under {more}.",
      ],
    },
    invite: {
      title: "For hosts: invite",
      alt: "The settings of a meeting, with its link, date and access.",
      steps: [
        "Sign in and press {newMeeting}, or open the host link that you were given.",
        "Under {settings}, choose who can enter, and turn on the {attendance} if you need one.",
        "Press {copyInvitation}. If you set a date, you can also attach the {calendarFile}.",
      ],
    },
    host: {
      title: "For hosts: run the meeting",
      alt: "The panel of host controls.",
      steps: [
        "Under {participants}, admit those who wait, mute a participant, send one to the waiting room, or name a co-host.",
        "Under {hostButton}, record, lock the meeting or make it a {webinar}. Participants are told of a recording.",
        "Turn on {chatHistory} for late joiners, and {writeMinutes} if your service offers it.",
      ],
    },
    groups: {
      title: "Work in groups",
      alt: "The host’s list of groups, with who is in each.",
      steps: [
        "As a host, choose {more}, then {groups}. Say who goes where, and press {groupsOpen}.",
        "You can then visit a group, move someone, write to everyone, and press {groupsEnd}.",
        "Participants are moved with their microphone and camera as they were. They can press {groupsAskHelp}.",
        "To prepare groups or votes, open {settings}, then {activities}. The results are there too.",
      ],
    },
    vote: {
      title: "Polls and votes",
      alt: "A secret ballot beside the meeting.",
      steps: [
        "As a host, choose {more}, then {polls}, and press {pollNew}.",
        "Before a vote opens, choose who may vote and record the proxies. A caller votes with 1, 2 or 3.",
        "To vote, press {voteCast} in the notice. If your ballot is not confirmed, {voteRetry} is safe.",
        "A secret ballot gives you a receipt. After the count, find it under {voteLists}.",
      ],
    },
    files: {
      title: "For hosts: afterwards",
      alt: "A recording beside its minutes.",
      steps: [
        "Open {recordings} for the recording, the transcript, the minutes and the attendance list. Download what you want to keep.",
        "A machine writes the minutes and can be wrong, so correct and approve them first.",
        "{share} opens the recording and what you approved to anyone with that link, until you press {unshare}.",
      ],
    },
  },
  fr: {
    join: {
      title: "Rejoindre une réunion",
      alt: "Le formulaire d’entrée, avec l’aperçu de la caméra et ses options.",
      steps: [
        "Ouvrez le lien dans un navigateur récent, puis autorisez la caméra et le micro. Il n’y a rien à installer.",
        "Pour masquer votre pièce ou réduire le bruit, cochez {blur} ou {denoise}, si votre service les propose.",
        "En cas de doute, choisissez {testConnection} et envoyez le résultat à l’assistance.",
        "Saisissez votre nom et choisissez {join}. Un organisateur devra peut-être vous admettre.",
      ],
    },
    call: {
      title: "Participer",
      alt: "Une réunion à quatre, avec les sous-titres et la barre de commandes.",
      steps: [
        "La barre commande votre micro (Ctrl+D), votre caméra (Ctrl+E) et les {subtitles}. Choisissez {raiseHand} pour demander la parole.",
        "Pendant un partage d’écran, choisissez {more}, puis {floating}, pour continuer à voir les autres.",
        "La discussion est conservée si vous rechargez la page, et effacée à la fin de la réunion. Vous ne recevez pas ce qui s’écrit après votre départ.",
        "Si la connexion est mauvaise, choisissez {more}, puis {lowBandwidthStart}. Après une coupure, la page se reconnecte seule.",
        "Le flou se règle par la flèche à côté du bouton de la caméra, ou dans {more} sur un téléphone.",
      ],
    },
    invite: {
      title: "Organiser : inviter",
      alt: "Les paramètres d’une réunion, avec son lien, sa date et son accès.",
      steps: [
        "Connectez-vous et choisissez {newMeeting}, ou ouvrez le lien d’organisateur que vous avez reçu.",
        "Dans {settings}, choisissez qui peut entrer et activez au besoin la {attendance}.",
        "Choisissez {copyInvitation}. Si vous fixez une date, vous pouvez aussi joindre le {calendarFile}.",
      ],
    },
    host: {
      title: "Organiser : animer",
      alt: "Le panneau des commandes de l’organisateur.",
      steps: [
        "Dans {participants}, admettez les personnes en attente, coupez un micro, placez quelqu’un en salle d’attente ou nommez un co-organisateur.",
        "Dans {hostButton}, enregistrez, verrouillez la réunion ou passez en {webinar}. Les participants sont informés d’un enregistrement.",
        "Activez {chatHistory} pour les retardataires, et {writeMinutes} si votre service le propose.",
      ],
    },
    groups: {
      title: "Travailler en groupes",
      alt: "La liste des groupes et de leurs membres, vue par l’organisateur.",
      steps: [
        "Si vous organisez, choisissez {more}, puis {groups}. Faites la répartition, puis choisissez {groupsOpen}.",
        "Vous pouvez alors visiter un groupe, déplacer quelqu’un, écrire à tous, puis choisir {groupsEnd}.",
        "Les participants sont déplacés sans que leur micro ni leur caméra changent. Ils peuvent {groupsAskHelp}.",
        "Pour préparer des groupes ou des votes, ouvrez {settings}, puis {activities}. Les résultats y sont aussi.",
      ],
    },
    vote: {
      title: "Sondages et votes",
      alt: "Un vote à bulletin secret à côté de la réunion.",
      steps: [
        "Si vous organisez, choisissez {more}, puis {polls}, et {pollNew}.",
        "Avant d’ouvrir un vote, désignez les votants et notez les procurations. Par téléphone, on tape 1, 2 ou 3.",
        "Pour voter, choisissez {voteCast} dans l’avis. Un bulletin non confirmé peut se {voteRetry} sans risque.",
        "Un bulletin secret vous donne un reçu. Après le dépouillement, retrouvez-le dans {voteLists}.",
      ],
    },
    files: {
      title: "Organiser : après la réunion",
      alt: "Un enregistrement à côté de son compte rendu.",
      steps: [
        "Ouvrez {recordings} pour l’enregistrement, la transcription, le compte rendu et la liste de présence. Téléchargez ce que vous voulez garder.",
        "Le compte rendu est rédigé par une machine, qui peut se tromper. Corrigez-le et approuvez-le d’abord.",
        "{share} ouvre l’enregistrement et les textes approuvés à toute personne ayant ce lien, " +
          "jusqu’à ce que vous choisissiez {unshare}.",
      ],
    },
  },
};
